#include "broker/replication/quarantine/lost_history.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/replication/log_damage.h"
#include "coordinator/base/check.h"

namespace synod::broker::replication {
namespace {

// Where the epochs before the last one end, newest first, as far as that is above `high_watermark`.
std::vector<cluster::LogPosition> EarlierEpochs(const log::PartitionLog& log, int64_t high_watermark) {
  constexpr size_t kMaxEpochs = 3;
  std::vector<cluster::LogPosition> ends;
  for (LeaderEpoch epoch = log.last_epoch(); epoch.value() > 0 && ends.size() < kMaxEpochs;) {
    const int64_t end = log.EndOfEpoch(LeaderEpoch(epoch.value() - 1)).end_offset;
    if (end <= high_watermark) break;
    epoch = log.EpochAt(end - 1);
    ends.push_back({epoch, end});
  }
  return ends;
}

}  // namespace

LostHistory::LostHistory(Parts parts)
    : parts_(std::move(parts)),
      reporter_({parts_.self, parts_.loop, parts_.store, parts_.image, parts_.directories,
                 &parts_.progress->registration(), parts_.ready_to_report,
                 std::bind_front(&LostHistory::DescribeLog, this)}) {}

const cluster::JournalEntry& LostHistory::Latest(const TopicPartition& name, const TopicId& topic_id) const {
  return parts_.directories->journal().Latest({topic_id, name.partition});
}

bool LostHistory::Contradicted(const TopicPartition& name, const TopicId& topic_id) const {
  const std::optional<cluster::PartitionState>& state = parts_.image->partition(name)->state;
  if (!state.has_value()) return false;
  if (reporter_.IsRevoking(name)) return true;
  const cluster::JournalEntry& entry = Latest(name, topic_id);
  if (state->leader_epoch != entry.epoch) return state->leader_epoch < entry.epoch;
  return state->leader != kNoBroker && state->leader != entry.leader;
}

bool LostHistory::Trusts(const TopicPartition& name, const TopicId& topic_id) {
  if (!parts_.image->trusted(name)) return false;
  if (!Contradicted(name, topic_id)) return true;
  if (parts_.progress->complete() && !reporter_.IsRevoking(name)) {
    const cluster::PartitionState& state = *parts_.image->partition(name)->state;
    parts_.events->Add({name.ToString(), "its state znode is older than this broker's journal, so it will be recovered",
                        absl::StrCat("leader epoch ", state.leader_epoch.value(), ", but the journal has ",
                                     Latest(name, topic_id).epoch.value()),
                        true});
    reporter_.Revoke(name, state);
  }
  return false;
}

void LostHistory::Journal(const TopicPartition& name, const TopicId& topic_id) {
  const TopicSettings* const settings = parts_.hosted->SettingsOf(name.topic);
  const bool settings_known =
      settings != nullptr && parts_.image->has_topic_config(name.topic) && !parts_.image->cluster_id_lost();
  const cluster::Cleanup cleanup = settings_known ? cluster::CleanupOf(*settings) : Latest(name, topic_id).cleanup;
  for (const auto& directory : *parts_.directories) {
    if (directory->is_open())
      directory->journal()->Note({topic_id, name.partition}, *parts_.image->partition(name), cleanup);
  }
}

bool LostHistory::LeftOut(const TopicPartition& name, const TopicId& topic_id, LeaderEpoch last_epoch) const {
  const std::optional<cluster::PartitionState>& state = parts_.image->partition(name)->state;
  if (!state.has_value() || Contains(state->isr, parts_.self) || Contains(state->recovered.brokers, parts_.self))
    return false;
  return std::max(last_epoch, Latest(name, topic_id).epoch) < state->recovered.epoch;
}

bool LostHistory::LeftOut(const Partition& partition) const {
  return partition.log()->end_offset() > 0 &&
         LeftOut(partition.name(), partition.topic_id(), partition.log()->last_epoch());
}

bool LostHistory::DescribeLog(const TopicPartition& name, const TopicId& topic_id,
                              cluster::ReplicaReport* report) const {
  if (Partition* const partition = parts_.hosted->Find(topic_id, name.partition)) {
    // The election stores the end of the log, and a crash must not take it back.
    if (!partition->EnsureSynced()) return false;
    partition->OnCandidate();
    report->last_epoch = partition->log()->last_epoch();
    report->end_offset = partition->log()->end_offset();
    // A log that is repaired in place has every record, as long as any replica has it.
    report->damaged = partition->damage().repair().IsInForce() ? partition->log()->end_in_doubt()
                                                               : partition->log()->damaged_from() >= 0;
    report->high_watermark = partition->high_watermark();
    report->start_offset = partition->log()->start_offset();
    report->earlier_epochs = EarlierEpochs(*partition->log(), partition->high_watermark());
    report->stored_start = partition->log()->stored_start();
    report->rewound_in = partition->log()->rewind_state().rewound_in;
    report->outdated = parts_.outdated->Contains(topic_id, name.partition);
    return true;
  }
  for (const auto& directory : *parts_.directories) {
    const Quarantine::Contents& quarantined = directory->quarantine()->contents();
    const auto log = quarantined.find({topic_id, name});
    if (log == quarantined.end()) continue;
    report->last_epoch = log->second.last_epoch;
    report->end_offset = log->second.end_offset;
    report->damaged = log->second.end_offset < 0;
    report->stored_start = log->second.stored_start;
  }
  return true;
}

void LostHistory::CheckInvariants() const {
  parts_.hosted->ForEach([this](const Partition* partition) {
    if (partition->role() == Partition::Role::kNone) return;
    const TopicPartition& name = partition->name();
    SYNOD_CHECK(parts_.image->partition(name) != nullptr && !Contradicted(name, partition->topic_id()))
        << name.ToString() << " acts on a state that the journal contradicts";
  });
}

}  // namespace synod::broker::replication
