#include "broker/controller/partition_states.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/cluster/features.h"
#include "broker/cluster/links/link_image.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/reachability.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/controller/comparison_rule.h"
#include "broker/controller/handover.h"
#include "broker/controller/recovery_rule.h"
#include "broker/controller/state_change.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::controller {

using cluster::PartitionInfo;
using cluster::PartitionState;
using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

namespace {

// Of one transaction, which must not hold up the ensemble's heartbeats.
constexpr size_t kMaxStates = 500;
constexpr size_t kMaxBytes = 128 << 10;
// After a conflict: with many, as when leaders change their in-sync sets at the same time, each should spoil little.
constexpr size_t kMinStates = 8;
constexpr size_t kMaxInFlight = 16;
// Looked at in one turn of the loop, if nothing is to be written.
constexpr size_t kMaxLooks = 2000;

// The reasons for which an election is entered in the list of losses (B32).
constexpr std::string_view kElectionRequested =
    "an operator had the most recent available log elected; records after its end may be lost";
constexpr std::string_view kUncleanElectionEnabled =
    "unclean.leader.election.enable elected the most recent available log; records after its end may be lost";
constexpr std::string_view kLogsOutdated =
    "the in-sync replicas returned with outdated or damaged logs, and the most recent other log was elected; records "
    "after its end may be lost";
constexpr size_t kMaxLosses = 3;

// A leader that applies a permit of `synod link rewind` shortens its log on purpose, so after a restart the log must
// not count as outdated (B26, C3). It may also start again at any offset, so the permit's first epoch lowers the agreed
// start (B39).
void ForgetPositionIfRewound(const cluster::ClusterImage& image, const TopicPartition& name,
                             std::optional<PartitionState>* state) {
  const cluster::LinkedTopic* const topic = cluster::FollowingTopic(image, name.topic);
  if (topic == nullptr || !state->has_value()) return;
  const cluster::LinkedPartition permit = topic->partition(name.partition);
  if (permit.rewind_offset < 0 && permit.restart_epoch == kNoEpoch) return;
  (*state)->alone_at = {};
  if ((*state)->start.has_value() && image.partition(name)->state->leader_epoch < topic->epoch_floor)
    (*state)->start = AgreedStart();
}

}  // namespace

PartitionStates::PartitionStates(Mandate* mandate, const cluster::ClusterImage* image, const PartitionIndex* index,
                                 const BrokerOptions* options, const Clock* clock, EventLog* events)
    : mandate_(mandate),
      image_(image),
      index_(index),
      options_(options),
      clock_(clock),
      events_(events),
      config_(options, image),
      batch_size_(kMaxStates),
      compares_logs_(cluster::IsInForce(*image, cluster::kLogComparisonFeature)),
      agrees_starts_(cluster::IsInForce(*image, cluster::kAgreedStartFeature)) {
  for (const auto& [name, topic] : image_->topics()) ExamineTopic(name);
}

void PartitionStates::OnImage(const cluster::ImageDelta& delta) {
  if (delta.features || !delta.brokers.empty())
    agrees_starts_ = cluster::IsInForce(*image_, cluster::kAgreedStartFeature);
  for (const TopicPartition& name : delta.partitions) Examine(name, false);
  for (const BrokerId broker : delta.brokers) {
    for (const TopicPartition& name : index_->Of(broker)) {
      const PartitionInfo* partition = image_->partition(name);
      const bool urgent = partition != nullptr && partition->state.has_value() &&
                          (partition->state->leader == broker || partition->state->leader == kNoBroker);
      Examine(name, urgent);
    }
  }
  // Whether an unclean election is allowed may have changed.
  for (const std::string& name : delta.topic_configs) ExamineTopic(name);
  for (const std::string& name : delta.recoveries) ExamineTopic(name);
  // A lower min.insync.replicas may let a reassignment complete, after a handover.
  if (delta.broker_configs) {
    for (const auto& [name, topic] : image_->topics()) ExamineTopic(name);
  }
  if ((delta.features || !delta.brokers.empty()) &&
      compares_logs_ != cluster::IsInForce(*image_, cluster::kLogComparisonFeature)) {
    compares_logs_ = !compares_logs_;
    for (const auto& [name, topic] : image_->topics()) ExamineTopic(name);
  }
  if (delta.admin) {
    for (const TopicPartition& partition : image_->elections().preferred) Examine(partition, false);
    for (const TopicPartition& partition : image_->elections().unclean) Examine(partition, false);
  }
}

void PartitionStates::Prefer(const TopicPartition& partition) {
  preferred_.insert(partition);
  Examine(partition, false);
}

bool PartitionStates::Settled(const TopicPartition& partition) const {
  if (Held(partition)) return false;
  const Decision decision = Next(partition, false);
  return !decision.state.has_value() && !decision.awaits_reports &&
         (!decision.awaits_time || image_->partition(partition)->state->leader == kNoBroker ||
          image_->partition(partition)->state->successor == kNoBroker);
}

void PartitionStates::Examine(const TopicPartition& partition, bool urgent) {
  (urgent ? urgent_ : queue_).insert(partition);
  PumpSoon(absl::ZeroDuration());
}

void PartitionStates::ExamineTopic(const std::string& name) {
  const cluster::TopicInfo* topic = image_->topic(name);
  for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i)
    Examine({name, static_cast<int32_t>(i)}, false);
}

bool PartitionStates::Held(const TopicPartition& partition) const {
  const auto hold = holds_.find(partition);
  if (hold == holds_.end()) return false;
  const cluster::TopicInfo* topic = image_->topic(partition.topic);
  const PartitionInfo* info = image_->partition(partition);
  return info != nullptr && topic->id == hold->second.topic &&
         (info->state.has_value() ? info->state->version : -1) == hold->second.version;
}

PartitionStates::Decision PartitionStates::Next(const TopicPartition& name, bool preferred) const {
  const PartitionInfo* partition = image_->partition(name);
  if (partition == nullptr || image_->topic(name.topic)->deleting || !image_->trusted(name)) return {};
  const LeaderEpoch floor = image_->links().EpochFloor(image_->topic(name.topic)->id);
  if (!partition->state.has_value())
    return {FirstState(*partition, image_->brokers(), std::max(floor, image_->epoch_floor()))};
  const cluster::ClusterImage::Elections& asked = image_->elections();
  ElectionRules rules;
  rules.preferred =
      preferred || asked.preferred.count(name) != 0 || partition->state->successor == partition->replicas.front();
  rules.new_epoch = image_->unassigned_in(name).has_value() || partition->state->leader_epoch < floor;
  rules.epoch_floor = floor;
  rules.compare_logs = compares_logs_;
  rules.requested = asked.unclean.count(name) != 0;
  if (const TimedWait* const wait = WaitOf(name)) rules.passed_over = wait->passed_over;
  if (cluster::HasCutLink(*partition, image_->brokers()))
    rules.isolated = cluster::IsolatedReplicas(*partition, image_->brokers(), config_.Settings(name.topic));
  Decision decision{NextState(*partition, image_->brokers(), rules)};
  ForgetPositionIfRewound(*image_, name, &decision.state);
  if ((decision.state.has_value() ? *decision.state : *partition->state).leader != kNoBroker) {
    HandOver(name, rules, &decision);
    return decision;
  }
  const bool unclean = rules.requested || config_.Settings(name.topic).unclean_leader_election;
  if (compares_logs_ && !partition->state->unused) {
    // Brokers report once the state has no leader.
    if (partition->state->leader != kNoBroker) return decision;
    if (Compare(name, rules, unclean, &decision)) return decision;
  }
  if (!unclean) return decision;
  rules.unclean = true;
  decision.state = NextState(*partition, image_->brokers(), rules);
  if (decision.state.has_value() && IsUncleanElection(*partition, *decision.state))
    decision.loss = rules.requested ? kElectionRequested : kUncleanElectionEnabled;
  return decision;
}

bool PartitionStates::Compare(const TopicPartition& name, const ElectionRules& rules, bool unclean,
                              Decision* decision) const {
  const PartitionInfo& partition = *image_->partition(name);
  const ReplicaReports reports = ReportsOn(*image_, name);
  const TimedWait* const wait = WaitOf(name);
  const std::optional<Comparison> comparison =
      CompareLogs(partition, reports, image_->brokers(), GivenUpFor(*image_, name), unclean,
                  wait != nullptr && wait->over ? Absence::kWaitIsOver : AbsenceUnder(*options_));
  if (!comparison.has_value()) return false;
  decision->awaits_reports = rules.requested && comparison->awaits_reports;
  decision->awaits_time = comparison->depends_on_wait;
  if (comparison->current.empty()) return true;
  decision->state = StateAfter(*comparison, partition, reports, image_->brokers(), rules);
  ForgetPositionIfRewound(*image_, name, &decision->state);
  if (comparison->unclean && decision->state->unclean_accepted) {
    decision->loss = kElectionRequested;
  } else if (comparison->loss != Comparison::Loss::kNone) {
    const bool enabled = unclean && comparison->loss != Comparison::Loss::kSoleMemberOutdated;
    decision->loss = enabled ? kUncleanElectionEnabled : kLogsOutdated;
  }
  decision->leader_end = reports.at(decision->state->leader)->end_offset;
  return true;
}

void PartitionStates::HandOver(const TopicPartition& name, const ElectionRules& rules, Decision* decision) const {
  const PartitionInfo& partition = *image_->partition(name);
  std::optional<PartitionState> next = decision->state;
  // Reassignments writes that state, together with the assignment.
  if (!next.has_value() && Contains(partition.removing, partition.state->leader)) {
    if (const auto finished =
            FinishReassignment(partition, image_->brokers(), config_.Settings(name.topic), rules.passed_over))
      next = finished->state;
  }
  if (!next.has_value()) {
    decision->state = WithSuccessor(*partition.state, kNoBroker, /*ready=*/false);
    // The request would begin the same handover again, so remember its outcome until it is answered.
    decision->awaits_time = !rules.passed_over.empty() && image_->elections().preferred.count(name) != 0;
  } else if (AwaitsHandover(partition, *next, image_->brokers())) {
    decision->state =
        WithSuccessor(*partition.state, next->leader, /*ready=*/Contains(rules.passed_over, next->leader));
    decision->awaits_time = true;
  }
}

const PartitionStates::TimedWait* PartitionStates::WaitOf(const TopicPartition& name) const {
  const PartitionState& state = *image_->partition(name)->state;
  const auto wait = waits_.find(name);
  const bool current =
      wait != waits_.end() && wait->second.epoch == state.leader_epoch && wait->second.leader == state.leader;
  return current ? &wait->second : nullptr;
}

void PartitionStates::AwaitTime(const TopicPartition& name, bool needed) {
  if (!needed) return void(waits_.erase(name));
  const PartitionState& state = *image_->partition(name)->state;
  TimedWait& wait = waits_[name];
  if (wait.number != 0 && wait.epoch == state.leader_epoch && wait.leader == state.leader) return;
  wait = {state.leader_epoch, state.leader, ++waits_begun_};
  EndWaitAfter(state.leader == kNoBroker ? options_->absent_replica_wait : kHandoverTimeout, name, wait.number);
}

void PartitionStates::EndWaitAfter(absl::Duration delay, const TopicPartition& name, uint64_t number) {
  mandate_->After(delay, [this, name, number] {
    const auto found = waits_.find(name);
    if (found == waits_.end() || found->second.number != number) return;
    TimedWait& wait = found->second;
    wait.over = true;
    const PartitionInfo* const partition = image_->partition(name);
    if (wait.leader != kNoBroker && partition != nullptr && partition->state.has_value()) {
      const BrokerId successor = partition->state->successor;
      if (!partition->state->successor_is_ready && !Contains(wait.passed_over, successor))
        wait.passed_over.push_back(successor);
      EndWaitAfter(kNextSuccessorTimeout, name, number);
    }
    Examine(name, true);
  });
}

void PartitionStates::NoteLoss(const TopicPartition& name, const Decision& decision, Batch* batch) const {
  cluster::Loss& loss = batch->losses[decision.loss];
  if (loss.id.empty()) {
    const std::string event = absl::StrCat(image_->topic(name.topic)->id.ToString(), " ", name.partition, " ",
                                           decision.state->leader_epoch.value());
    loss = {.id = cluster::LossId(cluster::kUncleanElectionLoss, event),
            .kind = cluster::kUncleanElectionLoss,
            .time_ms = clock_->WallMillis(),
            .reason = std::string(decision.loss),
            .acknowledged = decision.loss == kElectionRequested,
            .possible = true};
  }
  loss.Add({name, decision.leader_end});
}

void PartitionStates::PumpSoon(absl::Duration delay) {
  if (std::exchange(pump_due_, true)) return;
  mandate_->After(delay, [this] {
    pump_due_ = false;
    Pump();
  });
}

// One transaction in a turn of the loop, so that clients are served in between.
void PartitionStates::Pump() {
  if (in_flight_ >= kMaxInFlight) return;  // the next outcome goes on
  Batch batch;
  const auto full = [&batch, this] {
    return batch.partitions.size() >= batch_size_ || batch.bytes >= kMaxBytes ||
           batch.writes.size() + 2 + kMaxLosses > Mandate::kMaxWrites;
  };
  for (size_t looks = 0; looks < kMaxLooks && !full(); ++looks) {
    absl::btree_set<TopicPartition>& queue = urgent_.empty() ? queue_ : urgent_;
    if (queue.empty()) break;
    const TopicPartition name = *queue.begin();
    queue.erase(queue.begin());
    if (Held(name)) continue;
    holds_.erase(name);
    const bool preferred = preferred_.erase(name) != 0;
    const Decision decision = Next(name, preferred);
    AwaitTime(name, decision.awaits_time);
    if (decision.state.has_value()) Add(name, *decision.state, &batch);
    if (!decision.loss.empty()) NoteLoss(name, decision, &batch);
  }
  if (!batch.partitions.empty()) Send(std::move(batch));
  if (!urgent_.empty() || !queue_.empty()) PumpSoon(absl::ZeroDuration());
}

void PartitionStates::Add(const TopicPartition& name, const PartitionState& next, Batch* batch) {
  const PartitionInfo& partition = *image_->partition(name);
  const std::optional<PartitionState>& now = partition.state;
  for (LogEvent& event : DescribeStateChange(name, partition, next, image_->brokers()))
    batch->events.push_back(std::move(event));
  if (IsUncleanElection(partition, next) &&
      std::exchange(unclean_logged_.try_emplace(name, kNoBroker).first->second, next.leader) != next.leader) {
    batch->unclean.push_back(absl::StrCat(name.ToString(), " (broker ", next.leader.value(), ")"));
  }
  PartitionState state = next;
  state.controller_epoch = mandate_->epoch();
  state.history = image_->history_of(name.topic);
  // The partition begins empty.
  if ((!now.has_value() || (now->unused && !state.start.has_value())) && agrees_starts_) state.start = AgreedStart();
  std::string data = cluster::EncodePartitionState(state);
  const std::string path = cluster::PartitionStatePath(name);
  batch->bytes += data.size() + path.size();
  const auto add = [batch](Write write) {
    batch->writes.push_back(std::move(write));
    batch->owners.push_back(batch->partitions.size());
  };
  if (now.has_value()) {
    add(Write::Set(path, std::move(data), now->version));
  } else {
    // Or the state would bring back a topic that somebody removed by hand.
    if (std::exchange(batch->checked_topic, name.topic) != name.topic) {
      add(Write::Check(cluster::TopicPath(name.topic), -1));
    }
    add(Write::Create(path, std::move(data)));
    batch->writes.back().make_parents = true;
  }
  batch->partitions.push_back(name);
  holds_[name] = {image_->topic(name.topic)->id, now.has_value() ? now->version : -1};
}

void PartitionStates::Send(Batch batch) {
  // In full and before the write: this controller may never learn the outcome.
  if (!batch.unclean.empty()) {
    SLOG_WARN("starting unclean leader elections, acknowledged records may be lost: {}",
              absl::StrJoin(batch.unclean, ", "));
  }
  for (const auto& [reason, loss] : batch.losses) {
    batch.writes.push_back(cluster::RecordLoss(loss));
    batch.owners.push_back(batch.partitions.size());
  }
  ++in_flight_;
  std::vector<Write> writes = std::exchange(batch.writes, {});
  mandate_->Commit(std::move(writes),
                   [this, batch = std::move(batch)](const WriteOutcome& outcome) { OnOutcome(batch, outcome); });
}

void PartitionStates::LogOutcome(const Batch& batch, const WriteOutcome& outcome) {
  if (outcome.result == WriteResult::kDone) {
    for (const LogEvent& event : batch.events) events_->Add(event);
    for (const TopicPartition& name : batch.partitions) unclean_logged_.erase(name);
  } else if (outcome.result == WriteResult::kMayBeDone) {
    for (LogEvent event : batch.events) {
      event.kind += ", not confirmed by the ensemble";
      events_->Add(event);
    }
  } else if (outcome.result == WriteResult::kNotDone) {
    SLOG_WARN_LIMITED("cannot write the states of {} partitions, retrying: {}", batch.partitions.size(),
                      outcome.message);
  }
}

void PartitionStates::OnOutcome(const Batch& batch, const WriteOutcome& outcome) {
  --in_flight_;
  LogOutcome(batch, outcome);
  if (outcome.result == WriteResult::kDone) {
    batch_size_ = std::min(kMaxStates, batch_size_ * 2);
    if (!urgent_.empty() || !queue_.empty()) PumpSoon(absl::ZeroDuration());
    return;
  }
  // The partition whose condition failed stays held: the image has yet to show why. The others are looked at again.
  // Where the outcome is unknown that is good too: if it was done, the same conditions fail until the image has it.
  const bool conflict = outcome.result == WriteResult::kConflict;
  const size_t spoiler = conflict ? batch.owners[outcome.failed] : batch.partitions.size();
  for (size_t i = 0; i < batch.partitions.size(); ++i) {
    if (i != spoiler) holds_.erase(batch.partitions[i]);
    queue_.insert(batch.partitions[i]);
  }
  if (conflict) batch_size_ = std::max(kMinStates, batch_size_ / 4);
  PumpSoon(conflict ? absl::ZeroDuration() : kRetryDelay);
}

void PartitionStates::CheckInvariants() const {
  SYNOD_CHECK_LE(in_flight_, kMaxInFlight);
  SYNOD_CHECK((urgent_.empty() && queue_.empty()) || pump_due_ || in_flight_ == kMaxInFlight)
      << "partitions wait, and nothing will examine them";
}

}  // namespace synod::broker::controller
