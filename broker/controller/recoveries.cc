#include "broker/controller/recoveries.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::controller {
namespace {

constexpr size_t kRecoveredPerWrite = 400;
constexpr size_t kRecoveryWritesAtOnce = 128;
constexpr int32_t kMaxRecoveredPartitions = 1'000'000;

}  // namespace

Recoveries::Recoveries(Mandate* mandate, const cluster::ClusterImage* image, const BrokerOptions* options,
                       const Clock* clock, EventLog* events)
    : mandate_(mandate),
      image_(image),
      config_(options, image),
      absence_(AbsenceUnder(*options)),
      clock_(clock),
      events_(events) {
  for (const auto& [name, topic] : image_->topics()) Examine(name);
  for (const auto& [name, status] : image_->history().statuses) Examine(name);
}

void Recoveries::OnImage(const cluster::ImageDelta& delta) {
  for (const std::string& topic : delta.recoveries) Examine(topic);
  for (const TopicPartition& name : delta.partitions) {
    if (!image_->trusted(name) || image_->history().statuses.contains(name.topic) ||
        cluster::AwaitsComparison(*image_, name))
      Examine(name.topic);
  }
  if (delta.brokers.empty()) return;
  for (const auto& [name, status] : image_->history().statuses) Examine(name);
}

void Recoveries::Examine(const std::string& topic) {
  due_.insert(topic);
  if (std::exchange(scheduled_, true)) return;
  mandate_->After(kRetryDelay, [this] {
    scheduled_ = false;
    ExamineDue();
  });
}

void Recoveries::ExamineDue() {
  std::erase_if(written_, [this](const auto& topic) { return topic.second <= image_->zxid(); });
  for (const std::string& name : std::exchange(due_, {})) {
    if (written_.contains(name) || written_.size() >= kRecoveryWritesAtOnce) {
      Examine(name);
    } else if (Step step = Plan(name); !step.writes.empty()) {
      Commit(name, std::move(step));
    }
  }
}

void Recoveries::Commit(const std::string& name, Step step) {
  written_[name] = INT64_MAX;
  mandate_->Commit(std::move(step.writes),
                   [this, name, events = std::move(step.events)](const cluster::WriteOutcome& outcome) {
                     written_[name] = outcome.zxid;
                     Examine(name);
                     if (outcome.result != cluster::WriteResult::kDone) return;
                     for (const LogEvent& event : events) events_->Add(event);
                   });
}

Recoveries::Step Recoveries::Plan(const std::string& name) const {
  Step step;
  const auto known = image_->history().statuses.find(name);
  const cluster::RecoveryStatus before =
      known == image_->history().statuses.end() ? cluster::RecoveryStatus() : known->second;
  cluster::RecoveryStatus status;
  status.history = image_->history_of(name);
  status.version = before.version;
  status.without = GivenUpFor(*image_, name);

  const cluster::TopicInfo* topic = image_->topic(name);
  const bool usable = topic != nullptr && !topic->deleting && !image_->unreadable(name);
  if (usable && AddLostPartitions(name, *topic, &step)) return step;
  const std::string path = cluster::RecoveryStatusPath(name);
  const bool recovers = usable && Recover(name, *topic, &status, &step);
  std::vector<BrokerId> left_out;
  const bool compares = usable && AddComparisons(name, *topic, &status, &left_out);
  // Giving up on a broker must not outlast the waits that it ended.
  if (!recovers) std::erase_if(status.without, [&left_out](BrokerId id) { return !Contains(left_out, id); });
  for (auto [id, partitions] : before.without_for) {
    std::erase_if(partitions, [&](int32_t index) { return !cluster::AwaitsComparison(*image_, {name, index}); });
    if (Contains(status.without, id)) status.without_for[id] = std::move(partitions);
  }
  if (!recovers && !compares) {
    if (before.version >= 0) step.writes.push_back(cluster::Write::Delete(path, before.version));
    return step;
  }
  if (status == before) return step;
  std::string data = cluster::EncodeRecoveryStatus(status);
  step.writes.push_back(before.version < 0 ? cluster::Write::Create(path, std::move(data))
                                           : cluster::Write::Set(path, std::move(data), before.version));
  step.writes.back().make_parents = before.version < 0;
  for (const auto& [cause, partitions] : status.waiting) {
    if (before.history == status.history && before.waiting.contains(cause)) continue;
    step.events.push_back(
        {name, absl::StrCat("recovery waits for broker ", cause.first.value(), ", which ", cause.second),
         absl::StrCat(partitions.size(), " partitions are offline; see `synod topic recover`"), true});
  }
  return step;
}

bool Recoveries::AddLostPartitions(const std::string& name, const cluster::TopicInfo& topic, Step* step) const {
  const auto reports = image_->history().reports.find(name);
  const auto count = static_cast<int32_t>(topic.partitions.size());
  if (reports == image_->history().reports.end() || image_->trusted({name, count})) return false;
  std::map<int32_t, std::vector<BrokerId>> lost;
  for (const auto& [id, report] : reports->second) {
    if (report.zxid < image_->history_of(name)) continue;
    for (const auto& [index, replica] : report.partitions) {
      if (index >= count && index < kMaxRecoveredPartitions && !replica.entry.replicas.empty())
        lost[index] = replica.entry.replicas;
    }
  }
  if (lost.empty()) return false;
  cluster::TopicInfo after = topic;
  // These partitions have no state, so they are recovered like the others, and get their real replicas then.
  for (int32_t index = count; index <= lost.rbegin()->first; ++index)
    after.partitions.emplace_back().replicas = lost.lower_bound(index)->second;
  step->writes.push_back(cluster::Write::Set(cluster::TopicPath(name), cluster::EncodeTopic(after), topic.version));
  step->events.push_back({name, "registered partitions that the restored metadata lacked",
                          absl::StrCat(count, " -> ", after.partitions.size(), " partitions")});
  return true;
}

bool Recoveries::Recover(const std::string& name, const cluster::TopicInfo& topic, cluster::RecoveryStatus* status,
                         Step* step) const {
  std::map<size_t, cluster::PartitionInfo> recovered;
  cluster::Cleanup safer = cluster::CleanupOf(config_.Settings(name));
  bool unfinished = false;
  cluster::Loss loss{.kind = cluster::kLeftOutLoss,
                     .time_ms = clock_->WallMillis(),
                     .reason = "an operator had the partitions recovered without a broker that may have more records",
                     .acknowledged = true,
                     .possible = true};
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const TopicPartition partition{name, static_cast<int32_t>(i)};
    if (image_->trusted(partition)) continue;
    const ReplicaReports reports = ReportsOn(*image_, partition);
    RecoveryDecision decision =
        DecideRecovery(topic.partitions[i], reports, image_->brokers(), status->without, image_->epoch_floor());
    for (const auto& [id, reason] : decision.waits_for) status->waiting[{id, reason}].push_back(partition.partition);
    if (!decision.partition.has_value() || recovered.size() == kRecoveredPerWrite) {
      unfinished = true;
      continue;
    }
    for (const auto& [id, report] : reports) {
      if (report != nullptr && report->end_offset >= 0 && report->entry.epoch != kNoEpoch)
        safer = SaferCleanup(safer, report->entry.cleanup);
    }
    const cluster::PartitionState& state = *decision.partition->state;
    const bool risky = !decision.left_out.empty();
    if (risky && loss.id.empty())
      loss.id = cluster::LossId(loss.kind, absl::StrCat(topic.id.ToString(), " ", i, " ", state.leader_epoch.value()));
    if (risky) loss.Add({partition});
    step->events.push_back(
        {partition.ToString(),
         risky ? absl::StrCat("recovered without brokers ", ToString(decision.left_out),
                              ", acknowledged records may be lost")
               : "recovered from the brokers' journals",
         absl::StrCat("leader ", state.leader.value(), ", leader epoch ", state.leader_epoch.value(), ", replicas ",
                      ToString(decision.partition->replicas), ", ISR ", ToString(state.isr)),
         risky});
    recovered[i] = *std::move(decision.partition);
  }
  if (recovered.empty()) return unfinished;

  // Settings and assignment come first: an image may show a part of a transaction, and brokers act on a trusted state.
  KeepRecords(name, safer, step);
  cluster::TopicInfo after = topic;
  for (const auto& [index, partition] : recovered)
    after.partitions[index] = {partition.replicas, partition.adding, partition.removing, topic.partitions[index].state};
  const std::string topic_path = cluster::TopicPath(name);
  step->writes.push_back(after == topic ? cluster::Write::Check(topic_path, topic.version)
                                        : cluster::Write::Set(topic_path, cluster::EncodeTopic(after), topic.version));
  for (auto& [index, partition] : recovered) {
    partition.state->controller_epoch = mandate_->epoch();
    partition.state->history = status->history;
    const std::string path = cluster::PartitionStatePath({name, static_cast<int32_t>(index)});
    std::string data = cluster::EncodePartitionState(*partition.state);
    const auto& old = topic.partitions[index].state;
    step->writes.push_back(old.has_value() ? cluster::Write::Set(path, std::move(data), old->version)
                                           : cluster::Write::Create(path, std::move(data)));
    step->writes.back().make_parents = !old.has_value();
  }
  if (!loss.id.empty()) step->writes.push_back(cluster::RecordLoss(loss));
  return unfinished;
}

bool Recoveries::AddComparisons(const std::string& name, const cluster::TopicInfo& topic,
                                cluster::RecoveryStatus* status, std::vector<BrokerId>* left_out) const {
  bool waits = false;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const TopicPartition partition{name, static_cast<int32_t>(i)};
    if (!cluster::AwaitsComparison(*image_, partition)) continue;
    const std::optional<Comparison> comparison =
        CompareLogs(topic.partitions[i], ReportsOn(*image_, partition), image_->brokers(),
                    GivenUpFor(*image_, partition), config_.Settings(name).unclean_leader_election, absence_);
    if (!comparison.has_value()) continue;
    for (const auto& [id, reason] : comparison->waits_for) status->waiting[{id, reason}].push_back(partition.partition);
    for (const BrokerId id : comparison->left_out) {
      if (!Contains(*left_out, id)) left_out->push_back(id);
    }
    waits = waits || !comparison->waits_for.empty();
  }
  return waits || !left_out->empty();
}

void Recoveries::KeepRecords(const std::string& name, const cluster::Cleanup& safer, Step* step) const {
  const cluster::Cleanup restored = cluster::CleanupOf(config_.Settings(name));
  if (safer == restored || !image_->has_topic_config(name)) return;  // without settings nothing is deleted (B9)
  std::map<std::string, std::string> config = image_->topic_config(name);
  std::string changes;
  const auto set = [&](bool needed, const char* key, const std::string& value) {
    if (!needed) return;
    config[key] = value;
    absl::StrAppend(&changes, changes.empty() ? "" : ", ", key, "=", value);
  };
  const bool policy = safer.compact != restored.compact;
  set(policy, "cleanup.policy", "delete");
  set(policy || safer.retention_ms != restored.retention_ms, "retention.ms", absl::StrCat(safer.retention_ms));
  set(policy || safer.retention_bytes != restored.retention_bytes, "retention.bytes",
      absl::StrCat(safer.retention_bytes));
  set(!policy && safer.min_compaction_lag_ms != restored.min_compaction_lag_ms, "min.compaction.lag.ms",
      absl::StrCat(safer.min_compaction_lag_ms));
  set(!policy && safer.delete_retention_ms != restored.delete_retention_ms, "delete.retention.ms",
      absl::StrCat(safer.delete_retention_ms));
  step->writes.push_back(cluster::Write::Put(cluster::TopicConfigPath(name), cluster::EncodeConfig(config)));
  step->events.push_back(
      {name, "changed restored settings that would delete records which the brokers were keeping", changes, true});
}

}  // namespace synod::broker::controller
