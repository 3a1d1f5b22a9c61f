// How a broker tells that the ensemble was rolled back, for example to a snapshot of its machine (K15). Pure.
//
// Each broker rewrites its znode /synod/marks/N after the cluster has changed, and stores the zxid of that write on its
// disks. Nobody else writes that znode, so its mzxid stays behind after a rollback however far the zxid has come since.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// What /cluster/id says about the history that it belongs to.
struct HistoryName {
  int64_t mzxid = 0;  // 0: unknown
  int64_t floor = 0;  // ImageHistory::floor
  int64_t mtime_ms = 0;

  static HistoryName Of(const Value& cluster_id);
  // Where its counters resume (K13). It rises with each restore and each rollback.
  int64_t start() const { return floor > mzxid ? floor : mzxid; }
  // A broker began it after a rollback, so its zxids were used before.
  bool repeats_zxids() const { return floor > mzxid; }
  bool operator==(const HistoryName&) const = default;
};

struct RollbackMark {
  int64_t number = 0;  // rises with each mark that the broker stores; 0: there is none
  HistoryName history;
  int64_t zxid = 0;  // in that history, the mzxid of the broker's znode is at least this; 0: it may be missing
  bool operator==(const RollbackMark&) const = default;
};

std::string MarkPath(BrokerId id);  // /synod/marks/1

// Whether the ensemble lacks a write that `known` records. The other arguments are from a linearizable read that began
// after that write.
bool IsRolledBack(const RollbackMark& known, const HistoryName& history, const std::optional<Value>& mark_znode);

// The floor of a history that begins now. It is above `zxid`, even if the clock is not.
int64_t NextHistoryFloor(int64_t wall_ms, int64_t zxid);

// /cluster/id with the member "floor", and that member: 0 if it is missing or invalid.
std::string EncodeClusterIdWithFloor(const std::string& id, int64_t floor);
int64_t HistoryFloorOf(std::string_view cluster_id_data);

// The data of DiskCounterPath (B40). Its size is constant, so that an ensemble at its memory limit takes it.
std::string EncodeDiskCounter(int64_t counter);
absl::StatusOr<int64_t> DecodeDiskCounter(std::string_view data);

// As the entry of a line of the replica journal. Older releases read it as "no entry".
std::string EncodeRollbackMark(const RollbackMark& mark);
std::optional<RollbackMark> DecodeRollbackMark(std::string_view entry);

}  // namespace synod::broker::cluster
