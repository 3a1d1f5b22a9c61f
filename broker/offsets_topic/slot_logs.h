// Turns the groups of this broker's slots into logs, for as long as they are read.
//
// Nothing is stored. The upper 32 bits of an offset are the slot's epoch, which rises with every owner and after a
// restore (K13). One epoch belongs to one process, which counts the lower bits in memory. A log begins with the slot's
// whole state, so to a reader a new owner looks like a compaction that has removed all earlier records.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/group/group_coordinator.h"
#include "broker/model/options.h"
#include "broker/offsets_topic/compacted_log.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::offsets_topic {

// The pointers must outlive their user.
struct Parts {
  const BrokerOptions* options;
  const cluster::ClusterImage* image;
  cluster::Store* store;
  const Clock* clock;
  Executor* loop;
  group::GroupCoordinator* groups;
  // After this many offsets, the owner raises the slot's epoch. The other half is the reserve until that is done.
  int64_t offsets_per_epoch = int64_t{1} << 31;
};

// Loop thread only. It is the group coordinator's listener.
class SlotLogs {
 public:
  // A log that was not read for one whole interval is dropped.
  static constexpr absl::Duration kSweepInterval = absl::Minutes(5);
  // A KIP-848 group changes member by member, but its record holds all members. Changes within this time share one.
  static constexpr absl::Duration kMembershipDelay = absl::Seconds(1);

  // `on_append` runs inside the group coordinator's calls.
  SlotLogs(const Parts& parts, std::function<void()> on_append);
  SlotLogs(const SlotLogs&) = delete;

  // Null: this broker does not own the slot, or is still loading it.
  const CompactedLog* Open(int32_t slot);

 private:
  struct Slot {
    CompactedLog log;
    std::optional<slots::Tenure> tenure;  // in which the log was filled; nullopt: it holds no records
    bool was_read = false;
    bool raising_epoch = false;
  };

  int64_t FirstOffset(int32_t slot) const { return int64_t{parts_.image->group_slot(slot).epoch} << 32; }
  // Closes the log if its tenure has ended.
  bool StaysOpen(Slot* slot) const;
  static void Close(Slot* slot);
  void RaiseEpoch(int32_t slot);
  void SweepLater();
  void OnChange(const group::LiveGroup& live, const std::optional<TopicPartition>& offset);
  void AppendGroupLater(const group::LiveGroup& live);
  // Appends the group's record, and whatever makes the log agree with its offsets.
  void AppendGroup(const group::LiveGroup& live, CompactedLog* log) const;
  void AppendOffset(const std::string& key, const group::CommittedOffset* committed, CompactedLog* log) const;

  const Parts parts_;
  const std::function<void()> on_append_;
  std::array<Slot, cluster::kGroupSlots> slots_;
  std::map<std::string, std::weak_ptr<const group::LiveGroup>> delayed_;  // by name
  bool sweeping_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::offsets_topic
