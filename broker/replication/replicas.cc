#include "broker/replication/replicas.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

// The leader that the state names, alive in the life in which it was elected.
bool LeaderIsRegistered(const cluster::ClusterImage& image, const cluster::PartitionState& state) {
  const cluster::BrokerInfo* leader = image.broker(state.leader);
  auto elected = state.registrations.find(state.leader);
  return leader != nullptr && elected != state.registrations.end() && leader->registration == elected->second;
}

}  // namespace

bool Replicas::Names(const cluster::PartitionInfo& info, BrokerId id) {
  if (Contains(info.replicas, id)) return true;
  return info.state.has_value() && (info.state->leader == id || Contains(info.state->isr, id));
}

Replicas::Replicas(Parts parts)
    : parts_(std::move(parts)),
      config_(parts_.options, parts_.image),
      deadlines_(parts_.clock, parts_.loop),
      surroundings_{.options = parts_.options,
                    .clock = parts_.clock,
                    .events = &events_,
                    .on_wants_change = [this](Partition* partition) { in_sync_changes_.Add(partition->name()); },
                    .on_moved = [this](Partition* partition) { SetFetcher(partition, /*tell_anew=*/true); }},
      in_sync_changes_(parts_.store, parts_.image, parts_.loop, parts_.options->isr_change_interval,
                       [this](const TopicPartition& name) { return Find(name.topic, name.partition); }),
      directories_({.options = parts_.options,
                    .clock = parts_.clock,
                    .loop = parts_.loop,
                    .image = parts_.image,
                    .on_journal_synced = std::bind_front(&Replicas::OnJournalSynced, this),
                    .may_go_offline = std::bind_front(&Replicas::MayGoOffline, this),
                    .on_offline = std::bind_front(&Replicas::OnOffline, this),
                    .on_reopened =
                        [this] {
                          directories_.Reconcile();
                          for (const TopicPartition& name : offline_.TakeSuspects()) Update(name);
                          ReopenAfter({});
                        },
                    .on_speed_changed = [this] { offline_.ReportSoon(); }},
                   parts_.volumes),
      offline_({parts_.loop, &directories_, std::bind_front(&Replicas::ForEach, this), parts_.on_disk_report}),
      moves_({parts_.options, parts_.clock, parts_.loop, parts_.image, &directories_,
              [this](const TopicPartition& name) { return Find(name.topic, name.partition); },
              [this](Partition* partition, bool failed) {
                const TopicPartition name = partition->name();
                if (failed) TakeOffline(partition);
                offline_.ReportSoon();
                Update(name);
              }}),
      reporter_({parts_.options->id, parts_.loop, parts_.store, parts_.image, &directories_, &registration_,
                 [this] { return complete_ && !closed_ && KnowsAllLogs() && !removal_postponed_; },
                 std::bind_front(&Replicas::DescribeLog, this)}),
      quarantine_reporter_(
          {parts_.options->id, parts_.loop, parts_.store, parts_.image, &directories_, &registration_}),
      lost_(parts_.options, parts_.store, parts_.image, parts_.loop, [this](const TopicPartition& name) {
        if (!closed_) Update(name);
      }) {}

Replicas::~Replicas() {
  closed_ = true;
  ForEach([](Partition* partition) { partition->Retire(); });
}

absl::Status Replicas::Start() {
  SYNOD_RETURN_IF_ERROR(directories_.Start());
  for (const auto& directory : directories_) {
    const auto for_each = [this, own = directory.get()](const Upkeep::Visit& visit) {
      for (const auto& [name, topic] : topics_) {
        for (const auto& partition : topic.partitions) {
          if (partition != nullptr && partition->directory() == own) visit(partition);
        }
      }
    };
    upkeep_.push_back(std::make_unique<Upkeep>(Upkeep::Parts{parts_.options, parts_.clock, parts_.loop, directory.get(),
                                                             for_each, [this] { RetryPostponed(); }, parts_.image}));
    upkeep_.back()->Start();
  }
  return absl::OkStatus();
}

void Replicas::CloseCleanly(absl::AnyInvocable<void(absl::Status)> done) {
  closed_ = true;
  fetchers_.clear();
  fetched_from_.clear();
  moves_.Stop();
  for (const auto& upkeep : upkeep_) upkeep->Stop();
  clean_close_.Start(std::move(done));
}

Partition* Replicas::Find(std::string_view topic, int32_t partition) const {
  auto found = topics_.find(topic);
  if (found == topics_.end() || partition < 0) return nullptr;
  const auto& partitions = found->second.partitions;
  return static_cast<size_t>(partition) < partitions.size() ? partitions[static_cast<size_t>(partition)].get()
                                                            : nullptr;
}

Partition* Replicas::Find(const TopicId& topic, int32_t partition) const {
  auto found = by_id_.find(std::pair(topic, partition));
  return found == by_id_.end() ? nullptr : found->second;
}

void Replicas::ForEach(const std::function<void(Partition*)>& visit) const {
  for (const auto& [name, topic] : topics_) {
    for (const auto& partition : topic.partitions) {
      if (partition != nullptr) visit(partition.get());
    }
  }
}

// ---- following the cluster ----

bool Replicas::ImageIsComplete() const {
  return registration_.czxid > 0 && parts_.image->zxid() >= std::max(registration_.czxid, newest_zxid_) &&
         !parts_.image->cluster_id_lost();
}

void Replicas::OnRegistered(const Registration& registration) {
  if (closed_) return;
  registration_ = registration;
  fetchers_.clear();
  fetched_from_.clear();
  lost_.OnRegistered(registration);
  complete_ = false;
  ImageIsComplete() ? OnImageComplete() : UpdateAll();
}

void Replicas::OnImage(const cluster::ImageDelta& delta) {
  if (closed_) return;
  newest_zxid_ = std::max(newest_zxid_, parts_.image->zxid());
  if (!ImageIsComplete()) {
    complete_ = false;
  } else if (!complete_) {
    OnImageComplete();
  }
  UpdateChanged(delta);
  reporter_.OnImage(delta);
  if (complete_) UpdateQuarantine(delta.quarantine || !delta.topics.empty());
}

void Replicas::UpdateChanged(const cluster::ImageDelta& delta) {
  if (delta.broker_configs) return UpdateAll();
  std::set<std::string> topics = delta.topics;
  topics.insert(delta.topic_configs.begin(), delta.topic_configs.end());
  for (const std::string& topic : topics) UpdateTopic(topic);
  for (const TopicPartition& partition : delta.partitions) {
    if (!topics.contains(partition.topic)) Update(partition);
  }
  if (delta.brokers.empty()) return;
  std::vector<TopicPartition> concerned;
  ForEach([&](Partition* partition) {
    const cluster::PartitionInfo* info = parts_.image->partition(partition->name());
    if (info == nullptr) return;
    const bool touched = std::any_of(delta.brokers.begin(), delta.brokers.end(),
                                     [info](BrokerId broker) { return Names(*info, broker); });
    if (touched) concerned.push_back(partition->name());
  });
  for (const TopicPartition& partition : concerned) Update(partition);
  // A request to a broker that died without a word would stand in the way of its next life.
  for (BrokerId broker : delta.brokers) {
    auto fetcher = fetchers_.find(broker);
    if (fetcher != fetchers_.end() && fetcher->second->empty()) fetchers_.erase(fetcher);
  }
}

void Replicas::OnImageComplete() {
  complete_ = true;
  if (!first_partition_counts_.has_value()) {
    first_partition_counts_.emplace();
    for (const auto& [name, topic] : parts_.image->topics())
      first_partition_counts_->emplace(topic.id, topic.partitions.size());
  }
  UpdateAll();
  RemoveStrayDirectories();
  UpdateQuarantine(/*image_changed=*/true);
  reporter_.ExamineAll();
  moves_.Resume();
}

void Replicas::UpdateAll() {
  std::set<std::string> names;
  for (const auto& [name, topic] : parts_.image->topics()) names.insert(name);
  for (const auto& [name, topic] : topics_) names.insert(name);
  for (const std::string& name : names) UpdateTopic(name);
}

void Replicas::UpdateTopic(const std::string& name) {
  const cluster::TopicInfo* info = parts_.image->topic(name);
  size_t partitions = info == nullptr ? 0 : info->partitions.size();
  if (auto hosted = topics_.find(name); hosted != topics_.end()) {
    hosted->second.settings = SettingsOf(name);
    for (const auto& partition : hosted->second.partitions) {
      if (partition != nullptr) partition->log()->SetSettings(hosted->second.settings);
    }
    partitions = std::max(partitions, hosted->second.partitions.size());
  }
  for (size_t i = 0; i < partitions; ++i) Update({name, static_cast<int32_t>(i)});
}

void Replicas::Update(const TopicPartition& name) {
  const cluster::TopicInfo* topic = parts_.image->topic(name.topic);
  const cluster::PartitionInfo* info = parts_.image->partition(name);
  Partition* hosted = Find(name.topic, name.partition);
  const bool wanted = info != nullptr && Names(*info, parts_.options->id);
  if (!wanted) offline_.Remove(name);
  if (hosted != nullptr && (!wanted || topic->id != hosted->topic_id())) {
    // An image that is older than this replica says nothing of it.
    if (!ImageIsComplete()) return hosted->Rest(), StopFetching(hosted);
    // The leader of this epoch may still count on what this replica has reported, and add it to the in-sync set (B21).
    const bool reported = info != nullptr && topic->id == hosted->topic_id() && parts_.image->trusted(name) &&
                          info->state.has_value() && hosted->MayJoinIn(info->state->leader_epoch);
    if (reported || ClosedInThisEpoch(name)) return hosted->Rest(), StopFetching(hosted);
    Drop(name);
    hosted = nullptr;
  }
  if (!wanted && ImageIsComplete() && !ClosedInThisEpoch(name) && offline_.ForgetClosed(name))
    removal_postponed_ = true;
  const bool trusted = info != nullptr && Trusts(name, topic->id);
  if (!wanted) return lost_.Forget(name);
  if (!trusted) return Suspend(name, topic->id);
  if (hosted == nullptr) hosted = Create(name, topic->id);
  const auto left_out = [&] {
    return hosted != nullptr && hosted->log()->end_offset() > 0 &&
           LeftOut(name, topic->id, hosted->log()->last_epoch());
  };
  if (left_out() && ImageIsComplete()) {
    Drop(name);
    hosted = Create(name, topic->id);
    if (left_out()) postponed_.insert(name);
  }
  if (left_out()) return Suspend(name, topic->id);
  if (hosted == nullptr) return;
  hosted->log()->SetSettings(topics_.find(name.topic)->second.settings);
  Journal(name, topic->id);
  // Followers may have records of this epoch that the log lost. While it is offline, the controller begins another.
  if (ClosedInThisEpoch(name) && info->state->leader == parts_.options->id) return hosted->Rest(), StopFetching(hosted);
  offline_.Remove(name);
  // A delayed write of the leader may bring an earlier life of this broker into the in-sync set.
  if (lost_.MustWait(name, topic->id)) return hosted->Rest(), StopFetching(hosted);
  SetRole(hosted, *info);
  if (hosted->log()->end_offset() == 0) return lost_.OnEmpty(name);
  if (hosted->high_watermark() == 0) lost_.OnUncommitted(name);
}

void Replicas::SetRole(Partition* partition, const cluster::PartitionInfo& info) {
  const LeaderEpoch epoch = partition->epoch();
  const int64_t end = partition->log()->end_offset();
  const std::optional<cluster::PartitionState>& state = info.state;
  // An unassigned member of the in-sync set reports nothing in a new epoch, or it could not erase its log in it (B21).
  const auto about_to_be_removed = [&] {
    return epoch != state->leader_epoch && !Contains(info.replicas, parts_.options->id) &&
           Contains(info.replicas, state->leader);
  };
  if (!state.has_value() || state->leader == kNoBroker || registration_.czxid == 0) {
    partition->Rest();
  } else if (state->leader_epoch < partition->log()->last_epoch()) {
    // The znode was removed or restored. Its leader may lack records, and batches of its epoch would read as damaged.
    if (ImageIsComplete()) {
      SLOG_ERROR(
          "{} is offline: its state znode has leader epoch {}, but its log has the later epoch {}. See \"Quarantine\" "
          "in docs/runbooks.md",
          partition->name().ToString(), state->leader_epoch.value(), partition->log()->last_epoch().value());
    }
    partition->Rest();
  } else if (state->leader == parts_.options->id) {
    // What was given to an earlier life of this broker is not its own any more: others may have gone on since (B3).
    auto elected = state->registrations.find(state->leader);
    const bool mine = elected != state->registrations.end() && elected->second == registration_;
    if (mine) StopFetching(partition);
    mine ? Lead(partition, info) : partition->Rest();
  } else if (LeaderIsRegistered(*parts_.image, *state) && !about_to_be_removed()) {
    partition->Follow(*state);
  } else {
    partition->Rest();
  }
  // Follow may have truncated corrupt records, and then the answer to a fetch in flight would leave a gap.
  SetFetcher(partition, partition->epoch() != epoch || partition->log()->end_offset() != end);
}

Assignment Replicas::AssignmentOf(const Partition& partition, const cluster::PartitionInfo& info) const {
  Assignment assignment{.replicas = info.replicas, .slow = info.slow};
  auto add = [&](BrokerId id) {
    const cluster::BrokerInfo* broker = parts_.image->broker(id);
    if (broker == nullptr || Contains(info.offline, id) ||
        !assignment.registered.emplace(id, broker->registration).second)
      return;
    if (broker->leaving) assignment.leaving.push_back(id);
  };
  for (BrokerId id : info.replicas) add(id);
  for (BrokerId id : info.state->isr) add(id);
  // Those that are still to join count once they are in: copying a partition must not stop it.
  assignment.min_insync_replicas = cluster::MinInsyncReplicas(topics_.find(partition.name().topic)->second.settings,
                                                              info.replicas.size() - info.adding.size());
  return assignment;
}

void Replicas::SetFetcher(Partition* partition, bool tell_anew) {
  if (partition->role() != Partition::Role::kFollower) return StopFetching(partition);
  const BrokerId leader = partition->leader();
  auto now = fetched_from_.find(partition);
  if (now != fetched_from_.end() && now->second == leader && !tell_anew) return;
  if (now != fetched_from_.end() && now->second != leader) StopFetching(partition);
  std::unique_ptr<Fetcher>& fetcher = fetchers_[leader];
  if (fetcher == nullptr) {
    fetcher = std::make_unique<Fetcher>(Fetcher::Parts{.options = parts_.options,
                                                       .clock = parts_.clock,
                                                       .loop = parts_.loop,
                                                       .deadlines = &deadlines_,
                                                       .throttle = &follower_throttle_,
                                                       .source = parts_.fetches,
                                                       .events = &events_},
                                        leader, registration_.czxid);
  }
  fetched_from_[partition] = leader;
  fetcher->Add(partition);
}

void Replicas::StopFetching(Partition* partition) {
  auto now = fetched_from_.find(partition);
  if (now == fetched_from_.end()) return;
  fetchers_[now->second]->Remove(partition);
  fetched_from_.erase(now);
}

// ---- failed log directories ----

bool Replicas::MayGoOffline(const absl::Status& why) {
  // An older controller would ignore the report, and a start that can open nothing should say so at once (D14).
  const bool may = registration_.czxid == 0 ? directories_.open_count() > 1
                                            : cluster::IsInForce(*parts_.image, cluster::kLogDirsFeature);
  if (!may) parts_.on_fatal(why);
  return may;
}

void Replicas::OnOffline(LogDirectory* directory) {
  std::vector<Partition*> concerned;
  ForEach([&](Partition* partition) {
    if (partition->directory() == directory) concerned.push_back(partition);
  });
  for (Partition* const partition : concerned) TakeOffline(partition);
  offline_.ReportSoon();
}

void Replicas::TakeOffline(Partition* partition) {
  offline_.OnClosed(*partition);
  clean_close_.StopWaitingFor(partition);
  Detach(partition->name());
}

void Replicas::ReopenAfter(const TopicPartition& previous) {
  if (closed_) return;
  const auto next = offline_.all().upper_bound(previous);
  if (next == offline_.all().end()) {
    if (complete_) OnImageComplete();
    return offline_.ReportSoon();
  }
  const TopicPartition name = next->first;
  Update(name);
  deadlines_.After(absl::Milliseconds(1), [this, name] { ReopenAfter(name); });
}

bool Replicas::ClosedInThisEpoch(const TopicPartition& name) const {
  const cluster::PartitionInfo* const info = parts_.image->partition(name);
  return info != nullptr && info->state.has_value() && parts_.image->trusted(name) &&
         info->state->leader_epoch == offline_.LastClosed(name, parts_.image->topic(name.topic)->id).epoch;
}

bool Replicas::KnowsAllLogs() const {
  return postponed_.empty() && directories_.all_open() &&
         std::ranges::all_of(offline_.all(), [this](const auto& replica) {
           return Find(replica.second, replica.first.partition) != nullptr;
         });
}

ErrorCode Replicas::Move(const TopicPartition& name, const std::string& path) {
  LogDirectory* const target = directories_.Find(path);
  if (target == nullptr) return ErrorCode::kLogDirNotFound;
  if (!target->is_open() || offline_.all().contains(name)) return ErrorCode::kKafkaStorageError;
  if (Partition* const partition = Find(name.topic, name.partition)) return moves_.Start(partition, target);
  // kafka-reassign-partitions asks again until the reassignment has brought the replica here.
  if (parts_.image->partition(name) != nullptr) directories_.Prefer(name, target);
  return ErrorCode::kReplicaNotAvailable;
}

}  // namespace synod::broker::replication
