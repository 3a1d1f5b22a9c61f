// What Replicas does to survive an ensemble that has lost history (K10 to K12).
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/replication/replica_directory.h"
#include "broker/replication/replicas.h"

namespace synod::broker::replication {

bool Replicas::Contradicted(const TopicPartition& name, const TopicId& topic_id) const {
  const std::optional<cluster::PartitionState>& state = parts_.image->partition(name)->state;
  if (!state.has_value()) return false;
  if (reporter_.IsRevoking(name)) return true;
  const cluster::JournalEntry& entry = directories_.journal().Latest({topic_id, name.partition});
  if (state->leader_epoch != entry.epoch) return state->leader_epoch < entry.epoch;
  return state->leader != kNoBroker && state->leader != entry.leader;
}

bool Replicas::Trusts(const TopicPartition& name, const TopicId& topic_id) {
  if (!parts_.image->trusted(name)) return false;
  if (!Contradicted(name, topic_id)) return true;
  if (ImageIsComplete() && !reporter_.IsRevoking(name)) {
    const cluster::PartitionState& state = *parts_.image->partition(name)->state;
    events_.Add({name.ToString(), "its state znode is older than this broker's journal, so it will be recovered",
                 absl::StrCat("leader epoch ", state.leader_epoch.value(), ", but the journal has ",
                              directories_.journal().Latest({topic_id, name.partition}).epoch.value()),
                 true});
    reporter_.Revoke(name, state);
  }
  return false;
}

void Replicas::Suspend(const TopicPartition& name, const TopicId& topic_id) {
  Partition* hosted = Find(name.topic, name.partition);
  if (hosted == nullptr) {
    // An existing log is opened for the report, but none is created.
    postponed_.erase(name);
    LogDirectory* const directory = Locate(name, topic_id);
    if (directory == nullptr) return;
    const absl::StatusOr<TopicId> found = ReadReplicaTopicId(directory->files(), directory->PathOf(name));
    if (!found.ok()) return OnNotOpened(directory, name, found.status());
    const absl::StatusOr<bool> emptied = directory->WasEmptied(name, topic_id);
    if (!emptied.ok()) return OnNotOpened(directory, name, emptied.status());
    if (*found != topic_id || *emptied) return offline_.Remove(name);
    Open(directory, name, topic_id, directory->contents()->clean, /*suspended=*/true);
    return;
  }
  hosted->Rest();
  StopFetching(hosted);
  hosted->log()->SetSettings(WithoutCleanup(hosted->log()->settings()));
}

TopicSettings Replicas::WithoutCleanup(TopicSettings settings) {
  settings.retention_ms = settings.retention_bytes = -1;
  settings.min_compaction_lag_ms = INT64_MAX;
  return settings;
}

bool Replicas::LeftOut(const TopicPartition& name, const TopicId& topic_id, LeaderEpoch last_epoch) const {
  const std::optional<cluster::PartitionState>& state = parts_.image->partition(name)->state;
  const BrokerId self = parts_.options->id;
  if (!state.has_value() || Contains(state->isr, self) || Contains(state->recovered.brokers, self)) return false;
  return std::max(last_epoch, directories_.journal().Latest({topic_id, name.partition}).epoch) < state->recovered.epoch;
}

void Replicas::Journal(const TopicPartition& name, const TopicId& topic_id) {
  const ReplicaJournal::Key key{topic_id, name.partition};
  const auto topic = topics_.find(name.topic);
  const bool settings_known =
      topic != topics_.end() && parts_.image->has_topic_config(name.topic) && !parts_.image->cluster_id_lost();
  const cluster::Cleanup cleanup =
      settings_known ? cluster::CleanupOf(topic->second.settings) : directories_.journal().Latest(key).cleanup;
  for (const auto& directory : directories_) {
    if (directory->is_open()) directory->journal()->Note(key, *parts_.image->partition(name), cleanup);
  }
}

void Replicas::OnJournalSynced(const ReplicaJournal::Key& key) {
  const Partition* const partition = Find(key.first, key.second);
  if (closed_ || partition == nullptr || partition->directory()->journal()->Synced(key).leader != parts_.options->id)
    return;
  Update(TopicPartition(partition->name()));
}

void Replicas::Lead(Partition* partition, const cluster::PartitionInfo& info) {
  const cluster::JournalEntry& synced =
      partition->directory()->journal()->Synced({partition->topic_id(), partition->name().partition});
  Assignment assignment = AssignmentOf(*partition, info);
  assignment.journaled = synced.epoch == info.state->leader_epoch && synced.leader == parts_.options->id;
  if (assignment.journaled)
    std::erase_if(assignment.replicas, [&synced](BrokerId id) { return !Contains(synced.witnesses, id); });
  partition->Lead(*info.state, std::move(assignment));
}

void Replicas::DescribeLog(const TopicPartition& name, const TopicId& topic_id, cluster::ReplicaReport* report) const {
  if (const Partition* const partition = Find(topic_id, name.partition)) {
    report->last_epoch = partition->log()->last_epoch();
    report->end_offset = partition->log()->end_offset();
    report->damaged = partition->log()->damaged_from() >= 0;
    return;
  }
  for (const auto& directory : directories_) {
    const Quarantine::Contents& quarantined = directory->quarantine()->contents();
    const auto log = quarantined.find({topic_id, name});
    if (log == quarantined.end()) continue;
    report->last_epoch = log->second.last_epoch;
    report->end_offset = log->second.end_offset;
    report->damaged = log->second.end_offset < 0;
  }
}

}  // namespace synod::broker::replication
