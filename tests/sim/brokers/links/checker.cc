#include "tests/sim/brokers/links/checker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/znode_codec.h"
#include "broker/model/record_batch.h"
#include "broker/model/transaction_marker.h"

namespace synod::sim {
namespace {

using LinkedBatches = std::map<int64_t, std::string_view>;  // by base offset

LinkedBatches SplitLinkedLog(std::string_view bytes) {
  LinkedBatches batches;
  while (!bytes.empty()) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(bytes);
    batches[header.base_offset] = bytes.substr(0, header.size_bytes());
    bytes.remove_prefix(header.size_bytes());
  }
  return batches;
}

// The last value of each key for a read_committed reader.
Table CommittedTableOf(const LinkedBatches& batches) {
  std::map<int64_t, bool> commits;  // by producer, its next marker
  std::string visible;
  for (auto batch = batches.rbegin(); batch != batches.rend(); ++batch) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(batch->second);
    if (header.control()) {
      commits[header.producer_id] = broker::DecodeMarker(batch->second)->commit;
    } else if (!header.transactional() || commits[header.producer_id]) {
      visible.insert(0, batch->second);
    }
  }
  return TableOf(visible);
}

std::optional<broker::TopicPartition> PartitionOfOffsetPath(const std::string& path) {
  const std::vector<std::string> parts = absl::StrSplit(path, '/');
  int32_t index = 0;
  if (parts.size() != 6 || parts[1] != "consumers" || parts[3] != "offsets" || !absl::SimpleAtoi(parts[5], &index))
    return std::nullopt;
  return broker::TopicPartition{parts[4], index};
}

}  // namespace

const broker::replication::Partition* SiteView::Leader(const broker::TopicPartition& name) const {
  const auto state = judge->states().states().find(name);
  if (state == judge->states().states().end() || state->second.leader == broker::kNoBroker) return nullptr;
  broker::node::Node* const node = (*brokers)[state->second.leader.value() - 1]->node();
  return node == nullptr ? nullptr : node->replicas()->Find(name.topic, name.partition);
}

broker::TopicId SiteView::IdOf(const std::string& topic) const {
  const auto node = below->Get(broker::cluster::TopicPath(topic));
  return node.has_value() ? broker::cluster::DecodeTopic(node->data)->id : broker::TopicId();
}

std::optional<broker::cluster::LinkedTopic> SiteView::Linked(const std::string& topic) const {
  const auto node = below->Get(broker::cluster::LinkedTopicPath(IdOf(topic)));
  if (!node.has_value()) return std::nullopt;
  return *broker::cluster::DecodeLinkedTopic(node->data, node->version);
}

LinkChecker::LinkChecker(const SiteView& source, const SiteView& copy, RecordTruth* truth, RunCounts* counts)
    : source_(source), copy_(copy), truth_(truth), counts_(*counts) {
  source.below->Observe([this](const auto& changes) {
    for (const broker::cluster::ZnodeChange& change : changes) {
      const auto name = PartitionOfOffsetPath(change.path);
      if (!name.has_value() || !change.data.has_value()) continue;
      source_offsets_[change.path] = *name;
      const int64_t offset = *broker::cluster::DecodeNumber(*change.data);
      if (offset < std::exchange(last_there_[change.path], offset)) set_back_.insert(change.path);
    }
  });
  copy.below->Observe([this](const auto& changes) {
    for (const broker::cluster::ZnodeChange& change : changes) {
      SeeOffset(change);
      if (!change.path.starts_with(broker::cluster::kLossesPath) || !change.data.has_value()) continue;
      const broker::cluster::Loss loss = broker::cluster::DecodeLossOrUnreadable("", *change.data, 0);
      for (const broker::cluster::LostRange& range : loss.ranges) {
        if (loss.kind == broker::cluster::kNotCopiedLoss) reported_.insert(range.partition);
        // The permits come after the faults. From then on brokers are only killed, which loses nothing.
        const bool of_a_kill =
            loss.kind == broker::cluster::kShortLogLoss || loss.kind == broker::cluster::kUncleanElectionLoss;
        if (of_a_kill && !loss.acknowledged && change.version == 0 && permitted_.contains(range.partition))
          truth_->Violated(
              absl::StrCat(range.partition.ToString(), " has a false ", loss.kind, " after a rewind (B32)"));
      }
    }
  });
}

void LinkChecker::Watch() {
  ever_promoted_ |= promoted_;
  for (const auto& each : *copy_.brokers) {
    if (!each->up()) continue;
    each->node()->replicas()->ForEach([this](const broker::replication::Partition* partition) {
      if (partition->leadership() == nullptr || partition->name().topic == failed_over_) return;
      if (!ever_promoted_ && (!partition->linked() || partition->log()->last_epoch() >= partition->epoch()))
        truth_->Violated(partition->name().ToString() + " is writable, or has a batch of its own epoch (C2)");
      const int64_t end_before = ends_[partition->name()];
      ends_[partition->name()] = std::max(end_before, partition->log()->end_offset());
      const bool may_shrink = ever_promoted_ || permitted_.contains(partition->name());
      if (!may_shrink && partition->name().topic == kExpiringTopic && begun_.contains(partition->name()) &&
          partition->log()->start_offset() > end_before)
        overtaken_.insert(partition->name());
      int64_t& known = high_watermarks_[partition->name()];
      if (partition->high_watermark() <= known) return;
      known = partition->high_watermark();
      const bool skipped = known == partition->log()->start_offset();
      counts_["copies that started over"] += skipped ? 1 : 0;
      if (!skipped) begun_.insert(partition->name());  // until then, the first copy begins where the source does
      // ClusterJudge then sees to it that they stay (C3).
      if (!may_shrink && !skipped) truth_->OnReplicated(partition->name(), known);
    });
  }
}

void LinkChecker::OnPermit(const broker::TopicPartition& name) {
  permitted_.insert(name);
  truth_->GiveUp(name, 0);
}

std::string LinkChecker::MissingLoss() const {
  for (const broker::TopicPartition& name : overtaken_) {
    if (!reported_.contains(name)) return name.ToString() + " has skipped records, and no loss is recorded (B32)";
  }
  return "";
}

void LinkChecker::SeeOffset(const broker::cluster::ZnodeChange& change) {
  const auto name = PartitionOfOffsetPath(change.path);
  if (!name.has_value() || !change.data.has_value()) return;
  ++counts_["offsets copied"];
  if (promoted_) truth_->Violated(change.path + " was copied after the promotion (C6)");
  const int64_t offset = *broker::cluster::DecodeNumber(*change.data);
  if (offset > high_watermarks_[*name]) truth_->Violated(change.path + " is above the high watermark (C6)");
  if (offset >= std::exchange(last_here_[change.path], offset)) return;
  ++counts_["offsets that followed downwards"];
  if (!restores_ && !set_back_.contains(change.path))
    truth_->Violated(change.path + " went back, although the source's did not (C6)");
}

std::string LinkChecker::MissingOffset(const std::vector<broker::TopicPartition>& names) const {
  for (const auto& [path, name] : source_offsets_) {
    const auto wanted = source_.below->Get(path), found = copy_.below->Get(path);
    const auto* const leader = copy_.Leader(name);
    if (!wanted.has_value() || leader == nullptr || std::ranges::count(names, name) == 0) continue;
    const int64_t offset = std::min(*broker::cluster::DecodeNumber(wanted->data), leader->high_watermark());
    if (!found.has_value() || *broker::cluster::DecodeNumber(found->data) < offset) return path + " is not copied";
    if (*broker::cluster::DecodeNumber(found->data) > *broker::cluster::DecodeNumber(wanted->data))
      return path + " is ahead of the source's (C6)";
  }
  return "";
}

int64_t LinkChecker::CopiedEnd(const broker::TopicPartition& name) const {
  const broker::log::PartitionLog& log = *copy_.Leader(name)->log();
  const int64_t end = log.EndOfEpoch(source_.Leader(name)->epoch()).end_offset;
  return end < 0 ? log.end_offset() : end;
}

bool LinkChecker::KnowsCopiedEnd(const broker::TopicPartition& name) const {
  const broker::cluster::LinkedPartition stored = copy_.Linked(name.topic).value().partition(name.partition);
  const int64_t end = CopiedEnd(name);
  const broker::log::PartitionLog& log = *copy_.Leader(name)->log();
  if (stored.failover_epoch != broker::kNoEpoch) return false;
  if (end <= log.start_offset()) return stored.promoted_at >= 0 && stored.promoted_at <= end;
  const auto is_named = [&](const broker::log::AbortedTransaction& aborted) {
    return aborted.first_offset >= end || (stored.aborted_from >= 0 && stored.aborted_from <= aborted.first_offset);
  };
  return stored.promoted_at == end && std::ranges::all_of(log.AbortedTransactions(end, end + 1), is_named);
}

void LinkChecker::CompareLogs(const broker::TopicPartition& name, bool whole) {
  const broker::replication::Partition &original = *source_.Leader(name), &leader = *copy_.Leader(name);
  const std::string bytes =
      (*source_.brokers)[original.leader().value() - 1]->Bytes(name, original.high_watermark()).value();
  const LinkedBatches wanted = SplitLinkedLog(bytes);
  const int64_t end = whole ? original.high_watermark() : CopiedEnd(name);
  for (const broker::BrokerId id : leader.leadership()->state().isr) {
    SimBroker& holder = *(*copy_.brokers)[id.value() - 1];
    const std::string who = absl::StrCat(name.ToString(), " of broker ", id.value());
    const std::string own = holder.Bytes(name, leader.high_watermark()).value();
    const LinkedBatches found = SplitLinkedLog(own);
    counts_["copied batches compared"] += found.size();
    if (original.log()->settings().compact) {
      const std::string key = whole ? FirstDifference(CommittedTableOf(wanted), CommittedTableOf(found)) : "";
      if (!key.empty()) truth_->Violated(absl::StrCat(who, " and the source disagree about ", key, " (C4)"));
      continue;
    }
    const int64_t own_start = holder.node()->replicas()->Find(name.topic, name.partition)->log()->start_offset();
    const int64_t start =
        name.topic == kExpiringTopic ? std::min(end, std::max(own_start, original.log()->start_offset())) : 0;
    if (!std::equal(wanted.lower_bound(start), wanted.lower_bound(end), found.lower_bound(start),
                    found.lower_bound(end)))
      truth_->Violated(absl::StrCat(who, " has other batches than the source below offset ", end, " (C1)"));
    if (whole && leader.log()->AbortedTransactions(start, end) != original.log()->AbortedTransactions(start, end))
      truth_->Violated(who + " has other aborted transactions than the source (C4)");
  }
}

}  // namespace synod::sim
