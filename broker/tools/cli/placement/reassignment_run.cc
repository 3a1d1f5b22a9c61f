#include "broker/tools/cli/placement/reassignment_run.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/tools/cli/cluster_text.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

// Changes that copy nothing do not count against max_moves. These keep their transactions small.
constexpr size_t kMaxChangesPerStep = 500;
constexpr size_t kMaxElectionsPerStep = 1000;

// Why the replicas of a topic that the goal covers are not known; empty if all are.
std::string UnknownAssignment(const ClusterLayout& layout, const PlacementGoal& goal) {
  for (const std::string& topic : layout.unreadable_topics) {
    if (goal.Covers(topic))
      return absl::StrCat("/brokers/topics/", topic, " has no readable assignment; repair or delete that znode");
  }
  for (const std::string& topic : layout.recovering_topics) {
    if (!goal.Covers(topic)) continue;
    return absl::StrCat("topic ", topic, " is being recovered, so its replicas cannot move yet; ",
                        "`synod topic recover` shows what it waits for");
  }
  return "";
}

}  // namespace

ReassignmentRun::ReassignmentRun(ReassignmentStore* store, ReassignmentOptions options,
                                 std::function<void(const PartitionMove&)> on_moved)
    : store_(store), options_(std::move(options)), on_moved_(std::move(on_moved)) {}

absl::Status ReassignmentRun::Prepare() {
  SYNOD_ASSIGN_OR_RETURN(owned_, store_->ReadOwnedPartitions());
  if (options_.goal.by_bytes && !options_.cancel) SYNOD_RETURN_IF_ERROR(MeasurePartitions());
  SYNOD_RETURN_IF_ERROR(Observe());
  return plan_status_;
}

absl::Status ReassignmentRun::MeasurePartitions() {
  SYNOD_ASSIGN_OR_RETURN(layout_, store_->ReadLayout());
  for (const auto& [id, address] : layout_.addresses) {
    const auto usage = kafka::DescribeLogDirs(address, *options_.security, options_.broker_timeout);
    if (!usage.ok()) {
      return absl::UnavailableError(absl::StrCat("--by bytes needs the log sizes of broker ", id, " (",
                                                 usage.status().message(),
                                                 "); check that broker, and --command-config"));
    }
    for (const kafka::LogDir& directory : usage->directories) {
      for (const auto& [name, bytes] : directory.replicas) sizes_[name] = std::max(sizes_[name], bytes);
    }
  }
  return absl::OkStatus();
}

absl::Status ReassignmentRun::Step() {
  SYNOD_RETURN_IF_ERROR(Observe());
  SYNOD_RETURN_IF_ERROR(StartMoves());
  if (!plan_status_.ok() || !waiting_.empty() || !running_.empty()) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(ElectLeaders());
  SYNOD_RETURN_IF_ERROR(FindUnassignedCopies());
  done_ = elections_left_ == size_t{0} && unassigned_copies_.empty();
  return absl::OkStatus();
}

// A broker that is no longer assigned stays in the in-sync set until an assigned one has all its records.
absl::Status ReassignmentRun::FindUnassignedCopies() {
  if (options_.cancel || options_.goal.leaving.empty()) return absl::OkStatus();
  std::set<TopicPartition> covered;
  for (const auto& entry : layout_.partitions) {
    if (options_.goal.Covers(entry.first.topic)) covered.insert(entry.first);
  }
  SYNOD_ASSIGN_OR_RETURN(const Leaderships states, store_->ReadLeaderships(covered));
  const size_t before = std::exchange(unassigned_copies_, {}).size();
  for (const auto& [name, state] : states) {
    for (const int32_t id : state.in_sync) {
      if (options_.goal.leaving.contains(id)) unassigned_copies_[name] = id;
    }
  }
  progress_ = progress_ || unassigned_copies_.size() < before;
  return absl::OkStatus();
}

std::set<int32_t> ReassignmentRun::ImpairedTargets() const {
  std::set<int32_t> impaired;
  for (const PartitionMove& move : Remaining()) {
    for (const int32_t id : BrokersWithout(move.to, move.from)) {
      const auto usage = usage_.find(id);
      if (usage != usage_.end() && usage->second.ok() &&
          std::ranges::any_of(usage->second->directories, &kafka::LogDir::offline))
        impaired.insert(id);
    }
  }
  return impaired;
}

std::set<int32_t> ReassignmentRun::UnmeasuredBrokers() const {
  std::set<int32_t> ids;
  for (const PartitionMove& move : Remaining()) {
    for (const auto& [id, usage] : usage_) {
      if (!usage.ok() && (HasBroker(move.from, id) || HasBroker(move.to, id))) ids.insert(id);
    }
  }
  return ids;
}

bool ReassignmentRun::TakeProgress() { return std::exchange(progress_, false); }

absl::Status ReassignmentRun::Observe() {
  SYNOD_ASSIGN_OR_RETURN(layout_, store_->ReadLayout());
  LeaveOutRecreatedTopics();
  Plan();
  TrackMoves();
  usage_.clear();
  room_.clear();
  if (options_.cancel || (waiting_.empty() && running_.empty())) return absl::OkStatus();
  for (const auto& [id, address] : layout_.addresses)
    usage_.emplace(id, kafka::DescribeLogDirs(address, *options_.security, options_.broker_timeout));
  MeasureMoves();
  MeasureRoom();
  return absl::OkStatus();
}

// The goal names the topics that existed when the command began.
void ReassignmentRun::LeaveOutRecreatedTopics() {
  for (const std::string& name : options_.goal.topics) {
    if (!layout_.topics.contains(name)) continue;
    const auto topic = broker::cluster::DecodeTopic(layout_.topics.at(name).data);
    if (!topic.ok() || topic_ids_.try_emplace(name, topic->id).first->second == topic->id) continue;
    layout_.topics.erase(name);
    std::erase_if(layout_.partitions, [&name](const auto& entry) { return entry.first.topic == name; });
  }
}

void ReassignmentRun::Plan() {
  std::erase_if(owned_, [this](const TopicPartition& name) {
    return !layout_.partitions.contains(name) || !layout_.partitions.at(name).moving();
  });
  if (options_.cancel) {
    waiting_.clear();
    for (const TopicPartition& name : owned_) waiting_[name] = layout_.partitions.at(name).Original();
    return;
  }
  if (const std::string unknown = UnknownAssignment(layout_, options_.goal); !unknown.empty()) {
    plan_status_ = absl::FailedPreconditionError(unknown);
    planned_racks_.reset();
    waiting_.clear();
    return;
  }
  Assignment targets;
  for (const auto& [name, partition] : layout_.partitions)
    targets.emplace_hint(targets.end(), name, partition.Target());
  if (targets == planned_for_ && layout_.racks == planned_racks_) return;
  planned_for_ = std::move(targets);
  planned_racks_ = layout_.racks;
  auto plan = PlanReplicas(planned_for_, layout_.racks, options_.goal, sizes_);
  plan_status_ = plan.status();
  waiting_ = plan.ok() ? *std::move(plan) : Assignment();
}

void ReassignmentRun::TrackMoves() {
  for (auto entry = running_.begin(); entry != running_.end();) {
    const auto now = layout_.partitions.find(entry->first);
    const bool same = now != layout_.partitions.end() && now->second.Target() == entry->second.move.to;
    if (same && now->second.moving()) {
      ++entry;
      continue;
    }
    // Otherwise the topic was deleted, or somebody cancelled or replaced the move.
    const PartitionMove move = entry->second.move;
    entry = running_.erase(entry);
    if (same) Finish(move);
  }
  if (options_.cancel) return;
  const PlacementGoal& goal = options_.goal;
  for (const auto& [name, partition] : layout_.partitions) {
    if (!partition.moving() || running_.contains(name)) continue;
    const bool on_leaving = std::any_of(partition.replicas.begin(), partition.replicas.end(),
                                        [&goal](int32_t id) { return goal.leaving.contains(id); });
    if (owned_.contains(name) ||
        (goal.Covers(name.topic) && (goal.rebalance || goal.replication_factor > 0 || on_leaving)))
      running_[name].move = MoveTo(name, partition.Target());
  }
}

void ReassignmentRun::MeasureMoves() {
  for (auto& [name, running] : running_) {
    running.move = MoveTo(name, running.move.to);
    const std::vector<int32_t>& adding = layout_.partitions.at(name).adding;
    running.copied = 0;
    for (const int32_t id : adding)
      running.copied += std::min(SizeOn(id, name), running.move.bytes / static_cast<int64_t>(adding.size()));
    // Without a size, the lag would look like 0 and could never improve.
    if (running.move.bytes == 0) continue;
    const int64_t lag = running.move.bytes - running.copied;
    if (running.least_lag.has_value() && lag >= *running.least_lag) continue;
    running.least_lag = lag;
    progress_ = true;
  }
}

void ReassignmentRun::MeasureRoom() {
  for (const auto& [id, usage] : usage_) {
    if (!usage.ok()) continue;
    LogDirRoom room(*usage, layout_.slow_directories[id]);
    if (room.known()) room_.emplace(id, std::move(room));
  }
  // The moves of other tools take room too.
  for (const auto& [name, partition] : layout_.partitions) {
    for (const int32_t id : partition.adding) {
      if (!room_.contains(id)) continue;
      const int64_t left = std::max<int64_t>(ReplicaSize(name) - SizeOn(id, name), 0);
      if (const kafka::LogDir* const directory = usage_.at(id)->Holding(name)) {
        room_.at(id).Reserve(directory->path, left);
      } else {
        room_.at(id).Take(left);
      }
    }
  }
}

bool ReassignmentRun::ChooseDirectories(const TopicPartition& name, const std::vector<int32_t>& target,
                                        std::map<int32_t, kafka::LogDirMoves>* chosen) {
  std::vector<int32_t> brokers = BrokersWithout(target, layout_.partitions.at(name).replicas);
  std::erase_if(brokers, [this](int32_t id) { return !room_.contains(id); });
  const int64_t bytes = ReplicaSize(name);
  for (const int32_t id : brokers) {
    if (LogDirRoom(room_.at(id)).Take(bytes).has_value()) continue;
    without_room_[name] = id;
    return false;
  }
  for (const int32_t id : brokers) (*chosen)[id][name] = *room_.at(id).Take(bytes);
  return true;
}

// A broker remembers the directory for a replica that it does not have yet, and answers REPLICA_NOT_AVAILABLE. After
// any other answer it chooses by itself, and the next step sees where the replica is.
void ReassignmentRun::RequestDirectories(const std::map<int32_t, kafka::LogDirMoves>& chosen) const {
  for (const auto& [id, moves] : chosen) {
    if (usage_.at(id)->directories.size() < 2) continue;
    const auto connection =
        kafka::KafkaConnection::Open(layout_.addresses.at(id), *options_.security, options_.broker_timeout);
    if (connection.ok()) kafka::AlterReplicaLogDirs(**connection, moves).IgnoreError();
  }
}

absl::Status ReassignmentRun::StartMoves() {
  std::set<TopicPartition> unfinished;
  for (const auto& entry : running_) unfinished.insert(entry.first);
  // With all slots taken, only running moves can change, and reading thousands of other states would be wasted.
  if (running_.size() < options_.max_moves) {
    for (const auto& entry : waiting_) unfinished.insert(entry.first);
  }
  SYNOD_ASSIGN_OR_RETURN(states_, store_->ReadLeaderships(unfinished));

  Assignment starting;
  std::map<int32_t, kafka::LogDirMoves> directories;
  without_room_.clear();
  size_t slots_taken = running_.size();
  for (const auto& [name, target] : waiting_) {
    if (starting.size() == kMaxChangesPerStep) break;
    if (!states_.contains(name) || !Blocker(name, target).empty()) continue;
    const bool needs_slot = layout_.partitions.at(name).ReassignedTo(target).moving() && !running_.contains(name);
    if ((needs_slot && slots_taken >= options_.max_moves) || !ChooseDirectories(name, target, &directories)) continue;
    slots_taken += needs_slot ? 1 : 0;
    starting[name] = target;
  }
  RequestDirectories(directories);
  // The throttles come first, so that no replica ever copies without them.
  SYNOD_RETURN_IF_ERROR(Own(starting));
  // A write whose outcome is unknown may start a move too. The next step finds out.
  for (const auto& entry : starting) owned_.insert(entry.first);
  SYNOD_RETURN_IF_ERROR(store_->Reassign(layout_, states_, starting));
  for (const auto& [name, target] : starting) {
    waiting_.erase(name);
    planned_for_[name] = target;
    running_[name] = {MoveTo(name, target), 0, std::nullopt};
    progress_ = true;
  }
  return absl::OkStatus();
}

absl::Status ReassignmentRun::Own(const Assignment& starting) {
  OwnedMoves moves;
  moves.rate = options_.throttle;
  const auto add = [&](const TopicPartition& name, const PartitionReplicas& partition) {
    if (!partition.moving()) return;
    moves.partitions.insert(name);
    if (options_.throttle == 0) return;
    // Any replica may become the leader, and one that is down may return.
    for (const int32_t id : partition.replicas) {
      ThrottledReplicaLists& lists = moves.topics[name.topic];
      (HasBroker(partition.adding, id) ? lists.followers : lists.leaders).insert(absl::StrCat(name.partition, ":", id));
      moves.brokers.insert(id);
    }
  };
  for (const TopicPartition& name : owned_) add(name, layout_.partitions.at(name));
  for (const auto& [name, target] : starting) add(name, layout_.partitions.at(name).ReassignedTo(target));
  if (moves == recorded_) return absl::OkStatus();
  recorded_.reset();
  SYNOD_RETURN_IF_ERROR(store_->SetOwnedMoves(moves));
  recorded_ = std::move(moves);
  return absl::OkStatus();
}

absl::Status ReassignmentRun::ElectLeaders() {
  std::set<TopicPartition> candidates;
  for (const auto& entry : layout_.partitions) {
    const TopicPartition& name = entry.first;
    if (!options_.cancel && (options_.goal.rebalance ? options_.goal.Covers(name.topic) : moved_.contains(name)))
      candidates.insert(name);
  }
  SYNOD_ASSIGN_OR_RETURN(states_, store_->ReadLeaderships(candidates));
  std::vector<TopicPartition> misplaced;
  for (const auto& [name, state] : states_) {
    const int32_t preferred = layout_.partitions.at(name).replicas.front();
    if (layout_.reluctant.contains(preferred)) continue;
    if (state.leader != preferred && IsLive(preferred) && HasBroker(state.in_sync, preferred))
      misplaced.push_back(name);
  }
  progress_ = progress_ || !elections_left_.has_value() || misplaced.size() < *elections_left_;
  elections_left_ = misplaced.size();
  if (misplaced.empty()) return absl::OkStatus();
  misplaced.resize(std::min(misplaced.size(), kMaxElectionsPerStep));
  return store_->RequestPreferredLeaders(misplaced);
}

void ReassignmentRun::Finish(const PartitionMove& move) {
  moved_.insert(move.partition);
  ++finished_.partitions_done;
  finished_.bytes_done += move.bytes;
  progress_ = true;
  on_moved_(move);
}

int64_t ReassignmentRun::SizeOn(int32_t broker, const TopicPartition& name) const {
  const auto usage = usage_.find(broker);
  if (usage == usage_.end() || !usage->second.ok()) return 0;
  const kafka::LogDir* const directory = usage->second->Holding(name);
  return directory == nullptr ? 0 : directory->replicas.at(name);
}

int64_t ReassignmentRun::ReplicaSize(const TopicPartition& name) const {
  int64_t bytes = 0;
  for (const int32_t id : layout_.partitions.at(name).Original()) bytes = std::max(bytes, SizeOn(id, name));
  return bytes;
}

PartitionMove ReassignmentRun::MoveTo(const TopicPartition& name, const std::vector<int32_t>& target) const {
  PartitionMove move = {name, layout_.partitions.at(name).Original(), target, 0};
  move.bytes = ReplicaSize(name) * static_cast<int64_t>(BrokersWithout(target, move.from).size());
  return move;
}

std::vector<PartitionMove> ReassignmentRun::Remaining() const {
  std::vector<PartitionMove> moves;
  for (const auto& [name, running] : running_) {
    if (!waiting_.contains(name) && layout_.partitions.contains(name)) moves.push_back(MoveTo(name, running.move.to));
  }
  for (const auto& [name, target] : waiting_) moves.push_back(MoveTo(name, target));
  return moves;
}

MoveTotals ReassignmentRun::Totals() const {
  MoveTotals totals = {finished_.partitions_done, finished_.partitions_done, finished_.bytes_done,
                       finished_.bytes_done};
  for (const PartitionMove& move : Remaining()) {
    ++totals.partitions;
    totals.bytes += move.bytes;
  }
  for (const auto& entry : running_) totals.bytes_done += entry.second.copied;
  return totals;
}

std::string ReassignmentRun::Blocker(const TopicPartition& name, const std::vector<int32_t>& target) const {
  const PartitionReplicas& partition = layout_.partitions.at(name);
  const PartitionReplicas next = partition.ReassignedTo(target);
  const PartitionLeadership& state = states_.at(name);
  // Replacing a move drops its new replicas at once, so the acknowledged records must be on one that stays.
  for (const int32_t id : BrokersWithout(partition.adding, target)) {
    if (HasBroker(state.in_sync, id) && !(IsLive(state.leader) && HasBroker(next.replicas, state.leader)))
      return absl::StrCat("its new replica on broker ", id, " may have the only copy of the latest records");
  }
  if (std::optional<std::string> obstacle = DropObstacle(layout_, name, state, target)) return *obstacle;
  if (!next.moving()) return "";
  if (!IsLive(state.leader)) {
    if (state.in_sync.empty()) return "it has no leader yet";
    return absl::StrCat("it has no leader to copy from; start one of its in-sync brokers (", IdList(state.in_sync),
                        ")");
  }
  for (const int32_t id : next.Awaited()) {
    if (!IsLive(id)) return absl::StrCat("broker ", id, " is down; start it, or drain it too");
  }
  return "";
}

std::string ReassignmentRun::WhySlow(const RunningMove& running) const {
  const TopicPartition& name = running.move.partition;
  if (std::string blocker = Blocker(name, running.move.to); !blocker.empty()) return blocker;
  const PartitionLeadership& state = states_.at(name);
  const std::vector<int32_t> lagging =
      BrokersWithout(layout_.partitions.at(name).ReassignedTo(running.move.to).Awaited(), state.in_sync);
  if (lagging.empty()) {
    std::vector<int32_t> missing = running.move.to;
    std::erase_if(missing, [&](int32_t id) { return IsLive(id) && HasBroker(state.in_sync, id); });
    if (missing.empty())
      return "the target replicas are in sync, but the controller has not completed the move; see `synod health` and "
             "the controller's log";
    return absl::StrCat(
        "the move waits until min.insync.replicas of its target brokers are in sync; start or drain those that are not "
        "(",
        IdList(missing), ")");
  }
  for (const int32_t id : {state.leader, lagging.front()}) {
    const auto usage = usage_.find(id);
    if (usage != usage_.end() && !usage->second.ok())
      return absl::StrCat("broker ", id, " does not report its log sizes: ", usage->second.status().message());
  }
  const int32_t id = lagging.front();
  const int64_t lag = std::max<int64_t>(SizeOn(state.leader, name) - SizeOn(id, name), 0);
  const std::string behind = absl::StrCat("broker ", id, " is ", HumanBytes(static_cast<uint64_t>(lag)), " behind");
  const kafka::LogDir* const directory = usage_.contains(id) ? usage_.at(id)->Holding(name) : nullptr;
  if (usage_.contains(id) && directory == nullptr &&
      std::ranges::any_of(usage_.at(id)->directories, &kafka::LogDir::offline))
    return absl::StrCat("broker ", id, " has an offline log directory; see `synod broker disks ", id, "` and its log");
  const int64_t free = directory == nullptr ? -1 : directory->free_bytes;
  if (free >= 0 && free < lag)
    return absl::StrCat(behind, " and has only ", HumanBytes(static_cast<uint64_t>(free)), " of free disk space");
  return absl::StrCat(behind, " and is not catching up; the throttle (--throttle, or a lower rate in the brokers' ",
                      "config) must exceed what producers write. If it does, `synod health` says why");
}

std::vector<std::string> ReassignmentRun::Obstacles() const {
  std::vector<std::string> obstacles;
  if (!plan_status_.ok()) obstacles.emplace_back(plan_status_.message());
  for (const auto& [name, state] : states_) {
    std::string why;
    if (waiting_.contains(name)) why = Blocker(name, waiting_.at(name));
    if (why.empty() && waiting_.contains(name) && without_room_.contains(name)) {
      why = absl::StrCat("no log directory of broker ", without_room_.at(name), " has room for its ",
                         HumanBytes(static_cast<uint64_t>(ReplicaSize(name))),
                         "; free or add disk space there, or add a broker");
    }
    if (why.empty() && running_.contains(name)) why = WhySlow(running_.at(name));
    if (!why.empty()) obstacles.push_back(absl::StrCat(ToString(name), ": ", why));
  }
  for (const auto& [name, id] : unassigned_copies_) {
    if (!layout_.partitions.contains(name)) continue;
    obstacles.push_back(absl::StrCat(ToString(name), ": broker ", id, " is no longer assigned, but may have the only ",
                                     "copy of the latest records; keep it running, and start one of the replicas (",
                                     IdList(layout_.partitions.at(name).replicas), ")"));
  }
  if (obstacles.empty() && elections_left_.value_or(0) > 0) {
    obstacles.push_back(absl::StrCat("the controller has not elected the preferred leaders of ", *elections_left_,
                                     " partitions; see its log"));
  }
  return obstacles;
}

}  // namespace synod::cli
