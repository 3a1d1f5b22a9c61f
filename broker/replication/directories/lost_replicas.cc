#include "broker/replication/directories/lost_replicas.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kMarkRetry = absl::Milliseconds(50);

bool IsMarkedLost(const cluster::PartitionState& state, BrokerId id) {
  const auto found = state.registrations.find(id);
  return found != state.registrations.end() && found->second.log_dir_id == cluster::kLostLogDirId;
}

// The registration under which the state counts on this broker's records; null: it does not.
const Registration* CountedAs(const std::optional<cluster::PartitionState>& state, BrokerId id) {
  if (!state.has_value() || state->unused || !Contains(state->isr, id) || IsMarkedLost(*state, id)) return nullptr;
  const auto found = state->registrations.find(id);
  return found == state->registrations.end() ? nullptr : &found->second;
}

}  // namespace

void LostReplicas::OnRegistered(const Registration& registration) {
  if (first_registration_.czxid == 0) first_registration_ = registration;
}

bool LostReplicas::OnMissing(const TopicPartition& name, const TopicId& id) {
  Missing& missing = missing_[name];
  if (missing.id != id || CountedAs(image_->partition(name)->state, options_->id) == nullptr)
    missing = {id, std::nullopt};
  return MustWait(name, id);
}

bool LostReplicas::MustWait(const TopicPartition& name, const TopicId& id) {
  const auto missing = missing_.find(name);
  if (missing == missing_.end() || missing->second.id != id) return false;
  std::optional<Registration>& member_as = missing->second.member_as;
  const Registration* const counted = CountedAs(image_->partition(name)->state, options_->id);
  if (!member_as.has_value() && counted != nullptr) member_as = *counted;
  // This process has earned a membership, so it may also return as an eligible replica, whose czxid is 0 (B31).
  if (first_registration_.czxid != 0 && member_as.has_value() && member_as->czxid >= first_registration_.czxid)
    return false;
  if (counted == nullptr) {
    member_as.reset();
    return false;
  }
  if (first_registration_.czxid == 0) return true;
  // The controller sees for itself that the disk is another one.
  if (member_as->log_dir_id != first_registration_.log_dir_id) return false;
  WriteMark(name);
  return true;
}

void LostReplicas::OnEmpty(const TopicPartition& name) {
  const std::optional<cluster::PartitionState>& state = image_->partition(name)->state;
  if (first_registration_.czxid == 0 || !state.has_value() || state->leader != kNoBroker || state->unused) return;
  const Registration* const counted = CountedAs(state, options_->id);
  const bool electable = counted != nullptr && counted->log_dir_id == first_registration_.log_dir_id;
  const auto marked = [&state](BrokerId id) { return IsMarkedLost(*state, id); };
  if (!electable && !marked(options_->id) && std::any_of(state->isr.begin(), state->isr.end(), marked)) WriteMark(name);
}

void LostReplicas::OnUncommitted(const TopicPartition& name) {
  const cluster::PartitionInfo& info = *image_->partition(name);
  if (first_registration_.czxid == 0 || !info.state.has_value() || info.state->leader != kNoBroker) return;
  cluster::PartitionState state = *info.state;
  // A single member has led (B3), so it did have a directory, and may have committed records on its own.
  if (state.unused || state.isr.size() < 2 || Contains(state.isr, options_->id)) return;
  const auto marked_or_own = [&](BrokerId id) { return id == options_->id || IsMarkedLost(state, id); };
  if (!std::all_of(state.isr.begin(), state.isr.end(), marked_or_own) ||
      !std::all_of(info.replicas.begin(), info.replicas.end(), marked_or_own))
    return;
  state.isr.push_back(options_->id);
  state.registrations[options_->id] = first_registration_;
  WriteState(name, state,
             "every other replica is missing or empty, and no record is known to be committed; the partition continues "
             "with this broker's log");
}

void LostReplicas::WriteMark(const TopicPartition& name) {
  const cluster::PartitionInfo& info = *image_->partition(name);
  cluster::PartitionState state = info.state.value_or(cluster::PartitionState{});
  state.registrations[options_->id] = {0, std::string(cluster::kLostLogDirId)};
  if (state.leader == options_->id) state.leader = kNoBroker;
  const auto marked = [&state](BrokerId id) { return IsMarkedLost(state, id); };
  state.unused = std::all_of(info.replicas.begin(), info.replicas.end(), marked) &&
                 std::all_of(state.isr.begin(), state.isr.end(), marked);
  if (state.unused && !image_->cluster_id_lost()) losses_->OnAllReplicasLost(name, state);
  WriteState(
      name, state,
      std::string("this broker's replica is missing or empty; ") +
          (state.unused ? "no other replica has records, so the partition starts empty"
                        : "it neither leads nor counts as in sync until it has copied the records from a leader"));
}

void LostReplicas::WriteState(const TopicPartition& name, const cluster::PartitionState& state, std::string message) {
  if (image_->cluster_id_lost() || !writing_.insert(name).second) return;
  std::vector<cluster::Write> writes;
  // The state of a topic that was deleted and created again may have the same version.
  if (image_->epoch_floor_version() >= 0)
    writes.push_back(cluster::Write::Check(std::string(cluster::kEpochFloorPath), image_->epoch_floor_version()));
  writes.push_back(
      cluster::Write::Set(cluster::PartitionStatePath(name), cluster::EncodePartitionState(state), state.version));
  store_->Commit(std::move(writes),
                 scope_.Bind([this, name, message = std::move(message)](const cluster::WriteOutcome& outcome) {
                   if (outcome.result == cluster::WriteResult::kDone) SLOG_ERROR("{}: {}", name.ToString(), message);
                   loop_->PostAfter(kMarkRetry, scope_.Bind([this, name] {
                     writing_.erase(name);
                     retry_(name);
                   }));
                 }));
}

}  // namespace synod::broker::replication
