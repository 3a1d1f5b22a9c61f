// The offsets that unfinished transactions have sent to one group. Each is a znode of its own, which is deleted in the
// same write that commits it or a later offset of its partition, or that deletes the partition's offset.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/cluster/store.h"
#include "broker/group/requests.h"
#include "broker/model/ids.h"

namespace synod::broker::group {

// Pure. Every write that it returns must be settled once.
class PendingOffsets {
 public:
  // With pending offsets for one partition. A commit may have to delete all of them at once.
  static constexpr size_t kProducersMax = 64;

  struct Pending {
    TransactionKey transaction;
    TopicPartition partition;
    TopicId topic_id;
    CommittedOffset value;
    int64_t order = 0;  // higher for an offset that was sent later
  };

  explicit PendingOffsets(std::string_view group);
  const std::string& path() const { return path_; }
  // One child of path(). False: it is malformed, and is ignored.
  bool Load(std::string_view data);

  // Sets `pending->order`. nullopt: the partition has kProducersMax already.
  std::optional<cluster::Write> Put(Pending* pending);
  void SettlePut(Pending pending, bool done);
  cluster::Write Remove(const TopicPartition& partition, int64_t producer_id);
  void SettleRemoval(const TopicPartition& partition, int64_t producer_id, bool done);

  // The producers whose offsets for the partition were sent no later than `order`.
  std::vector<int64_t> ProducersUpTo(const TopicPartition& partition, int64_t order) const;
  // nullopt: it depends on a write that has not been settled.
  std::optional<std::vector<Pending>> Of(const TransactionKey& transaction) const;
  std::set<TransactionKey> Transactions() const;
  // Also while the write is in flight (T9).
  bool Has(const TopicPartition& partition) const { return partitions_.contains(partition); }
  bool empty() const { return partitions_.empty(); }
  // As Offsets::StoredBytes.
  uint64_t StoredBytes() const;

  // `settled`: every write has been settled.
  void CheckInvariants(bool settled) const;

 private:
  struct Entry {
    std::optional<Pending> stored;
    int32_t open_writes = 0;
  };

  std::string PathOf(const TopicPartition& partition, int64_t producer_id) const;
  void Close(const TopicPartition& partition, int64_t producer_id);

  std::string path_;
  std::map<TopicPartition, std::map<int64_t, Entry>> partitions_;  // then by producer; no entry is empty
  int64_t last_order_ = 0;
};

}  // namespace synod::broker::group
