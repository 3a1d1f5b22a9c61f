#include "broker/group/pending_offsets.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/budget.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"

namespace synod::broker::group {
namespace {

constexpr uint8_t kPendingVersion = 1;

// docs/internals/formats/transaction_znodes.md
std::string EncodePending(const PendingOffsets::Pending& pending) {
  ByteWriter out;
  out.U8(kPendingVersion);
  out.SignedVarint(pending.transaction.producer_id);
  out.SignedVarint(pending.transaction.number);
  out.SignedVarint(pending.order);
  out.Blob(pending.partition.topic);
  out.Blob(pending.topic_id.ToString());
  out.SignedVarint(pending.partition.partition);
  out.SignedVarint(pending.value.offset);
  out.SignedVarint(pending.value.leader_epoch);
  out.Blob(pending.value.metadata);
  return out.Take();
}

}  // namespace

PendingOffsets::PendingOffsets(std::string_view group) : path_(cluster::GroupPath(group) + "/pending") {}

std::string PendingOffsets::PathOf(const TopicPartition& partition, int64_t producer_id) const {
  return absl::StrCat(path_, "/", producer_id, "-", partition.partition, "-", cluster::EscapeName(partition.topic));
}

bool PendingOffsets::Load(std::string_view data) {
  ByteReader in(data);
  if (in.U8() != kPendingVersion) return false;
  Pending pending;
  pending.transaction.producer_id = in.SignedVarint();
  pending.transaction.number = static_cast<int32_t>(in.SignedVarint());
  pending.order = in.SignedVarint();
  pending.partition.topic = in.Blob();
  if (!TopicId::Parse(in.Blob(), &pending.topic_id)) return false;
  pending.partition.partition = static_cast<int32_t>(in.SignedVarint());
  pending.value.offset = in.SignedVarint();
  pending.value.leader_epoch = static_cast<int32_t>(in.SignedVarint());
  pending.value.metadata = in.Blob();
  if (!in.Finish("pending offset").ok() || pending.transaction.producer_id < 0 || pending.order > INT64_MAX / 2)
    return false;
  auto& producers = partitions_[pending.partition];
  if (producers.size() >= kProducersMax) return false;
  last_order_ = std::max(last_order_, pending.order);
  producers[pending.transaction.producer_id].stored = pending;
  return true;
}

std::optional<cluster::Write> PendingOffsets::Put(Pending* pending) {
  const int64_t producer_id = pending->transaction.producer_id;
  auto& producers = partitions_[pending->partition];
  if (producers.size() >= kProducersMax && !producers.contains(producer_id)) return std::nullopt;
  ++producers[producer_id].open_writes;
  pending->order = ++last_order_;
  cluster::Write write = cluster::Write::Put(PathOf(pending->partition, producer_id), EncodePending(*pending));
  write.make_parents = true;
  return write;
}

void PendingOffsets::SettlePut(Pending pending, bool done) {
  const TopicPartition partition = pending.partition;
  const int64_t producer_id = pending.transaction.producer_id;
  if (done) partitions_.at(partition).at(producer_id).stored = std::move(pending);
  Close(partition, producer_id);
}

cluster::Write PendingOffsets::Remove(const TopicPartition& partition, int64_t producer_id) {
  // Behind another write the znode may be missing, which only the more expensive DeleteTree accepts.
  const bool certain = partitions_.at(partition).at(producer_id).open_writes++ == 0;
  const std::string path = PathOf(partition, producer_id);
  return certain ? cluster::Write::Delete(path) : cluster::Write::DeleteTree(path);
}

void PendingOffsets::SettleRemoval(const TopicPartition& partition, int64_t producer_id, bool done) {
  if (done) partitions_.at(partition).at(producer_id).stored.reset();
  Close(partition, producer_id);
}

void PendingOffsets::Close(const TopicPartition& partition, int64_t producer_id) {
  auto& producers = partitions_.at(partition);
  Entry& entry = producers.at(producer_id);
  if (--entry.open_writes == 0 && !entry.stored) producers.erase(producer_id);
  if (producers.empty()) partitions_.erase(partition);
}

std::vector<int64_t> PendingOffsets::ProducersUpTo(const TopicPartition& partition, int64_t order) const {
  std::vector<int64_t> found;
  const auto producers = partitions_.find(partition);
  if (producers == partitions_.end()) return found;
  for (const auto& [id, entry] : producers->second) {
    if (!entry.stored || entry.stored->order <= order) found.push_back(id);
  }
  return found;
}

std::optional<std::vector<PendingOffsets::Pending>> PendingOffsets::Of(const TransactionKey& transaction) const {
  std::vector<Pending> found;
  for (const auto& [partition, producers] : partitions_) {
    const auto own = producers.find(transaction.producer_id);
    if (own == producers.end()) continue;
    if (std::ranges::any_of(producers, [](const auto& entry) { return entry.second.open_writes > 0; }))
      return std::nullopt;
    if (own->second.stored->transaction.number == transaction.number) found.push_back(*own->second.stored);
  }
  return found;
}

std::set<TransactionKey> PendingOffsets::Transactions() const {
  std::set<TransactionKey> found;
  for (const auto& [partition, producers] : partitions_) {
    for (const auto& [id, entry] : producers) {
      if (entry.stored) found.insert(entry.stored->transaction);
    }
  }
  return found;
}

uint64_t PendingOffsets::StoredBytes() const {
  uint64_t bytes = 0;
  for (const auto& [partition, producers] : partitions_) {
    for (const auto& [id, entry] : producers)
      bytes += kZnodeBytes + 2 * partition.topic.size() + (entry.stored ? entry.stored->value.metadata.size() : 0);
  }
  return bytes;
}

void PendingOffsets::CheckInvariants(bool settled) const {
  for (const auto& [partition, producers] : partitions_) {
    SYNOD_CHECK(!producers.empty() && producers.size() <= kProducersMax) << path_;
    for (const auto& [producer_id, entry] : producers) {
      SYNOD_CHECK(entry.open_writes == 0 ? entry.stored.has_value() : entry.open_writes > 0 && !settled) << path_;
      if (!entry.stored) continue;
      SYNOD_CHECK(entry.stored->partition == partition && entry.stored->transaction.producer_id == producer_id)
          << path_;
      SYNOD_CHECK_LE(entry.stored->order, last_order_) << path_;
    }
  }
}

}  // namespace synod::broker::group
