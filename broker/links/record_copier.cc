#include "broker/links/record_copier.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "broker/cluster/maps.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

constexpr absl::Duration kCopierTick = absl::Milliseconds(250);
constexpr uint64_t kTicksPerScan = 8;
constexpr size_t kStatesPerWrite = 20;  // the leaders of a topic's other partitions write the same znode
constexpr int64_t kStoredTimeStepMsMin = 1000;

// The first offset of the transactions that were open at the end of the copied records, or -1. None of them commits
// (C8).
int64_t FirstOpenAt(const log::PartitionLog& log, int64_t end) {
  int64_t first = end;
  for (const auto& [producer, open] : log.open_transactions()) first = std::min(first, open.first_offset);
  for (const log::AbortedTransaction& aborted : log.AbortedTransactions(end, end + 1))
    first = std::min(first, aborted.first_offset);
  return first < end ? first : -1;
}

// Whether the log still has records that `synod link rewind` has permitted to remove (C3).
bool MissedRewind(const log::PartitionLog& log, const cluster::LinkedPartition& permit) {
  if (permit.restart_epoch.value() > log.rewind_state().restarted_in) return true;
  if (permit.rewind_offset < 0) return false;
  const log::EpochEnd diverged = log.EndOfEpoch(permit.rewind_epoch);
  return diverged.epoch == permit.rewind_epoch && diverged.end_offset > permit.rewind_offset;
}

// What the leader stores in place of the failover's estimate.
cluster::LinkedPartition CopiedUpTo(const log::PartitionLog& log, const cluster::LinkedPartition& stored,
                                    log::EpochEnd copied) {
  if (MissedRewind(log, stored)) return {};
  const int64_t end = copied.end_offset;
  // A log without copied records may have deleted its own too, so its answer only stands in for a missing one.
  const bool has_copied = end > log.start_offset();
  return {.promoted_at = has_copied || stored.promoted_at < 0 ? std::max(stored.promoted_at, end) : stored.promoted_at,
          .aborted_from = FirstOpenAt(log, end),
          .promoted_epoch = stored.failover_epoch,
          .copied_epoch = has_copied ? copied.epoch : kNoEpoch};
}

}  // namespace

RecordCopier::RecordCopier(const LinkContext* context, const replication::Replicas* replicas)
    : context_(*context), replicas_(*replicas) {
  Tick();
}

void RecordCopier::Tick() {
  const absl::Duration now = context_.clock->Monotonic();
  const bool scans = ++ticks_ % kTicksPerScan == 0;
  if (std::exchange(changed_, false) || scans) FindPartitions();
  const bool paused = context_.link().paused;
  if (paused) {
    for (const auto& [name, partition] : partitions_) partition->Pause();
    fetchers_.clear();
  }
  const bool troubled = !paused && std::ranges::any_of(partitions_, [now](const auto& entry) {
    return entry.second->WantsMetadata(now);
  });
  if (!storing_ && (troubled || scans || ends_due_)) StoreStates();
  if (!paused && !reading_ && !partitions_.empty() && (troubled || now >= metadata_due_)) ReadMetadata();
  context_.executor->PostAfter(kCopierTick, scope_.Bind([this] { Tick(); }));
}

void RecordCopier::FindPartitions() {
  const auto excluded = [this](const TopicPartition& name) { return context_.selection.ExcludesTopic(name.topic); };
  for (const auto& [name, partition] : partitions_) {
    if (excluded(name)) partition->Pause();  // a fetch may be under way
  }
  if (std::erase_if(partitions_,
                    [&](const auto& entry) { return excluded(entry.first) || entry.second->replica() == nullptr; }) > 0)
    AssignFetchers();
  ends_due_ = false;
  replicas_.ForEach([&](const replication::Partition* partition) {
    ends_due_ = ends_due_ || FailedOver(*partition) != nullptr;
    if (!partition->linked() || partitions_.contains(partition->name())) return;
    const cluster::LinkedTopic* const topic = context_.image->links().Following(partition->topic_id());
    if (topic == nullptr || topic->link != context_.name || partition->epoch() < topic->epoch_floor) return;
    if (excluded(partition->name())) return;
    if (auto copied = CopiedPartition::Open(&context_, &replicas_, *partition, *topic)) {
      partitions_[partition->name()] = std::move(copied);
    } else {
      changed_ = true;
    }
  });
}

void RecordCopier::ReadMetadata() {
  std::vector<std::string> names;
  for (const auto& [name, partition] : partitions_) {
    if (names.empty() || names.back() != name.topic) names.push_back(name.topic);
  }
  reading_ = true;
  context_.source->ReadTopics(names, scope_.Bind([this, names](const absl::StatusOr<SourceTopics>& topics) {
    reading_ = false;
    if (context_.link().paused) return;
    metadata_due_ = context_.clock->Monotonic() + context_.options->link_sync_interval;
    for (const auto& [name, partition] : partitions_) {
      if (topics.ok()) {
        if (std::ranges::binary_search(names, name.topic)) partition->Route(cluster::Find(*topics, name.topic));
      } else if (partition->source_broker() == kNoBroker || absl::IsNotFound(topics.status())) {
        partition->Fail(FaultOf(topics.status()));
      }
    }
    AssignFetchers();
  }));
}

void RecordCopier::AssignFetchers() {
  std::map<BrokerId, SourceFetcher::Partitions> led;
  for (const auto& [name, partition] : partitions_) led[partition->source_broker()].push_back(partition);
  led.erase(kNoBroker);
  std::erase_if(fetchers_, [&led](const auto& entry) { return !led.contains(entry.first); });
  for (auto& [broker, partitions] : led)
    fetchers_.try_emplace(broker, &context_, broker, &throttle_).first->second.Set(std::move(partitions));
}

void RecordCopier::StoreStates() {
  std::map<TopicId, cluster::LinkedTopic> changed;
  for (const auto& [name, partition] : partitions_) {
    const replication::Partition* const replica = partition->replica();
    const cluster::LinkedTopic* const topic = context_.image->links().Following(partition->topic_id());
    // Below the floor it would undo what `synod link rewind` has written.
    if (replica == nullptr || topic == nullptr || replica->epoch() < topic->epoch_floor) continue;
    const cluster::LinkedPartition stored = topic->partition(name.partition), &own = partition->cursor().state();
    const TopicSettings& settings = replica->log()->settings();
    cluster::LinkedPartition wanted = stored;
    wanted.unconfirmed = own.unconfirmed;
    wanted.stale |= own.stale;
    // Every in-sync replica has applied the permit, and the source may yet write in the epoch that it names.
    if (partition->cursor().verified() && replica->high_watermark() > stored.rewind_offset) {
      wanted.rewind_epoch = kNoEpoch;
      wanted.rewind_offset = -1;
    }
    const int64_t step_ms = std::max(settings.delete_retention_ms / 32, kStoredTimeStepMsMin);
    const int64_t stored_ms = std::max(stored.current_ms, topic->since_ms);
    const bool looks_stale = stored_ms < topic->stale_before_ms && topic->stale_before_ms <= own.current_ms;
    if (settings.compact && (own.current_ms - stored_ms > step_ms || looks_stale)) wanted.current_ms = own.current_ms;
    if (stored.current_ms <= topic->since_ms && partition->FollowsFromZero(*topic)) wanted.current_ms = own.current_ms;
    if (wanted != stored)
      changed.try_emplace(partition->topic_id(), *topic).first->second.partitions[name.partition] = wanted;
  }
  if (ends_due_) AddCopiedEnds(&changed);
  std::vector<cluster::Write> writes;
  size_t bytes = 0;
  for (const auto& [id, topic] : changed) {
    if (writes.size() == kStatesPerWrite || bytes > cluster::Store::kMaxBytes / 8) break;
    writes.push_back(
        cluster::Write::Set(cluster::LinkedTopicPath(id), cluster::EncodeLinkedTopic(topic), topic.version));
    bytes += writes.back().data.size();
  }
  if (writes.empty()) return;
  storing_ = true;
  context_.store->Commit(std::move(writes), scope_.Bind([this](const cluster::WriteOutcome&) { storing_ = false; }));
}

const cluster::LinkedTopic* RecordCopier::FailedOver(const replication::Partition& partition) const {
  if (partition.leadership() == nullptr || partition.linked()) return nullptr;
  const cluster::LinkedTopic* const topic = cluster::Find(context_.image->links().topics(), partition.topic_id());
  if (topic == nullptr || topic->link != context_.name || !topic->promoted) return nullptr;
  const LeaderEpoch epoch = topic->partition(partition.name().partition).failover_epoch;
  return epoch != kNoEpoch && epoch <= partition.epoch() ? topic : nullptr;
}

void RecordCopier::AddCopiedEnds(std::map<TopicId, cluster::LinkedTopic>* changed) const {
  replicas_.ForEach([&](const replication::Partition* partition) {
    const cluster::LinkedTopic* const topic = FailedOver(*partition);
    if (topic == nullptr) return;
    const int32_t index = partition->name().partition;
    const cluster::LinkedPartition state = topic->partition(index);
    const log::EpochEnd copied = partition->log()->EndOfEpoch(LeaderEpoch(state.failover_epoch.value() - 1));
    if (copied.end_offset > partition->high_watermark()) return;  // the next leader may have less
    changed->try_emplace(partition->topic_id(), *topic).first->second.partitions[index] =
        CopiedUpTo(*partition->log(), state, copied);
  });
}

void RecordCopier::AddTo(cluster::LinkReport* report) {
  std::set<BrokerId> receiving;
  for (const auto& [broker, fetcher] : fetchers_) {
    if (context_.source->Receives(broker)) receiving.insert(broker);
  }
  for (const auto& [name, partition] : partitions_)
    partition->AddTo(report, receiving.contains(partition->source_broker()));
}

void RecordCopier::CheckInvariants() const {
  size_t routed = 0, fetched = 0;
  for (const auto& [name, partition] : partitions_) {
    SYNOD_CHECK(partition->name() == name) << name.ToString();
    partition->CheckInvariants();
    routed += partition->source_broker() != kNoBroker ? 1 : 0;
  }
  for (const auto& [broker, fetcher] : fetchers_) {
    fetcher.CheckInvariants();
    SYNOD_CHECK(!fetcher.partitions().empty());
    for (const auto& partition : fetcher.partitions()) {
      const auto own = partitions_.find(partition->name());
      SYNOD_CHECK(own != partitions_.end() && own->second == partition)
          << "a fetcher has the dropped partition " << partition->name().ToString();
      fetched += partition->source_broker() == broker ? 1 : 0;
    }
  }
  SYNOD_CHECK_EQ(fetched, routed) << "a partition with a source broker has no fetcher";
}

}  // namespace synod::broker::links
