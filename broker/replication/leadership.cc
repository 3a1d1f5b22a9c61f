#include "broker/replication/leadership.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/mixed_cluster.h"
#include "coordinator/base/check.h"

namespace synod::broker::replication {

Leadership::Leadership(BrokerId self, Beginning beginning, Assignment assignment)
    : self_(self),
      state_(std::move(beginning.state)),
      assignment_(std::move(assignment)),
      epoch_start_(beginning.epoch_start),
      epoch_before_(beginning.last_epoch),
      lag_time_max_(beginning.lag_time_max),
      silence_max_(beginning.silence_max),
      began_at_(beginning.now),
      start_(self, beginning.log_start, beginning.lag_time_max, beginning.now),
      acknowledged_end_(beginning.unacknowledged_from < 0 ? beginning.epoch_start : beginning.unacknowledged_from),
      synced_offset_(beginning.synced_offset),
      high_watermark_(beginning.high_watermark),
      now_(beginning.now) {
  SYNOD_CHECK(state_.leader == self);
  // Members have the lag time to say where they are; others must catch up first.
  for (BrokerId id : state_.isr) {
    if (id != self) followers_[id].caught_up_at = now_;
  }
  Advance();
}

void Leadership::OnAppended(int64_t end_before, absl::Duration now) {
  now_ = now;
  disk_full_ = false;
  for (auto& [id, follower] : followers_) {
    if (follower.synced_offset >= end_before) follower.caught_up_at = now;
  }
}

void Leadership::OnSynced(int64_t synced_offset) {
  if (synced_offset <= synced_offset_) return;
  synced_offset_ = synced_offset;
  Advance();
}

void Leadership::OnSkippedTo(int64_t offset, absl::Duration now) {
  OnAppended(high_watermark_, now);
  copied_end_ = synced_offset_ = high_watermark_ = offset;
  // The followers have lost nothing, and start over with their next fetch.
  for (auto& [id, follower] : followers_) follower.synced_offset = -1;
}

void Leadership::OnFetched(BrokerId id, int64_t czxid, int64_t offset, int64_t log_start_offset, int64_t leader_end,
                           absl::Duration now) {
  now_ = now;
  Follower& follower = followers_[id];
  if (czxid < follower.czxid) return;
  if (czxid != follower.czxid) {
    // A restarted broker must earn its place again; a member that speaks for the first time in this epoch has it.
    auto member = state_.registrations.find(id);
    bool same_life = follower.czxid == 0 && member != state_.registrations.end() && member->second.czxid == czxid;
    const absl::Duration caught_up_at = same_life ? follower.caught_up_at : -absl::InfiniteDuration();
    follower = Follower{.czxid = czxid, .caught_up_at = caught_up_at};
  }
  follower.OnFetched(offset, log_start_offset, leader_end, now);
  Advance();
}

void Leadership::OnServesConsumers(BrokerId id, int64_t czxid) {
  Follower& follower = followers_[id];
  follower.serves_consumers |= follower.czxid == czxid;
}

bool Leadership::CanServe(BrokerId id, int64_t offset) const {
  const auto found = followers_.find(id);
  if (found == followers_.end() || !Contains(state_.isr, id) || !IsThere(id)) return false;
  const Follower& follower = found->second;
  return follower.serves_consumers && RegisteredNow(id, follower.czxid) && follower.log_start_offset <= offset &&
         follower.synced_offset >= std::max(offset, high_watermark_);
}

void Leadership::SetAssignment(Assignment assignment) {
  if (assignment.registered != assignment_.registered) start_.OnReplicasChanged(now_);
  assignment_ = std::move(assignment);
  Advance();
}

void Leadership::OnState(const cluster::PartitionState& state) {
  if (state.version <= state_.version) return;
  // The version has moved past the one that our change expects: it is in this state, or will never be done.
  changing_.reset();
  SetState(state);
}

void Leadership::SetState(cluster::PartitionState state) {
  for (auto& [id, follower] : followers_) follower.removed |= Contains(state_.isr, id) && !Contains(state.isr, id);
  state_ = std::move(state);
  start_.OnAgreed(state_.start);
  Advance();
}

// The other disks may be full too. A new leader therefore stays for a while, so that consumers are still served.
void Leadership::OnDiskFull(absl::Duration now) { disk_full_ = now - began_at_ >= lag_time_max_; }

// A follower may have had no reason to fetch from this broker before the epoch began.
bool Leadership::OnSilences(absl::FunctionRef<absl::Duration(BrokerId)> silence_of, absl::Duration now) {
  bool matters = false;
  for (auto& [id, follower] : followers_) {
    const bool was_silent = std::exchange(follower.silence, std::min(silence_of(id), now - began_at_)) >= silence_max_;
    matters |= follower.silence >= silence_max_ ? !was_silent || Contains(state_.isr, id) : was_silent;
  }
  return matters;
}

void Leadership::OnTime(absl::Duration now) {
  now_ = now;
  Advance();
}

// ---- the start of the log ----

int64_t Leadership::StartOf(BrokerId id) const {
  const auto follower = followers_.find(id);
  const bool said = follower != followers_.end() && RegisteredNow(id, follower->second.czxid);
  return said ? follower->second.log_start_offset : -1;
}

int64_t Leadership::low_watermark(int64_t own_start) const {
  int64_t low = own_start;
  for (const BrokerId id : assignment_.replicas) {
    if (id == self_) continue;
    if (assignment_.registered.contains(id)) {
      low = std::min(low, StartOf(id));
    } else if (InMaximalSet(id) || (!assignment_.agrees_start && cluster::HoldsUpDeletion(state_, id))) {
      return -1;
    }
  }
  return low;
}

std::optional<AgreedStart> Leadership::NextStart(absl::Duration now) const {
  const auto start_of = [this](BrokerId id) { return StartOf(id); };
  return start_.Next(state_, assignment_, start_of, now);
}

bool Leadership::OnlyMovesStart(cluster::PartitionState wanted) const {
  wanted.start = state_.start;
  return wanted == state_;
}

int64_t Leadership::SlowestFollower(bool with_offline) const {
  int64_t slowest = INT64_MAX;
  for (BrokerId id : assignment_.replicas) {
    if (id == self_ || (!with_offline && !assignment_.registered.contains(id))) continue;
    const int64_t synced = followers_.contains(id) ? followers_.at(id).synced_offset : 0;
    slowest = std::min(slowest, std::max<int64_t>(synced, 0));
  }
  return slowest;
}

// ---- the high watermark ----

bool Leadership::RegisteredNow(BrokerId id, int64_t czxid) const {
  auto registered = assignment_.registered.find(id);
  return registered != assignment_.registered.end() && registered->second.czxid == czxid;
}

bool Leadership::IsReplica(BrokerId id) const { return Contains(assignment_.replicas, id); }

bool Leadership::InMaximalSet(BrokerId id) const {
  return Contains(state_.isr, id) || (changing_.has_value() && Contains(changing_->isr, id));
}

int64_t Leadership::CountedOffset(BrokerId id, const Registration& registration) const {
  if (id == self_) return synced_offset_;
  auto follower = followers_.find(id);
  if (follower == followers_.end() || follower->second.czxid != registration.czxid) return -1;
  return RegisteredNow(id, registration.czxid) ? follower->second.synced_offset : -1;
}

int64_t Leadership::replicated_offset() const {
  if (state_.unused) return high_watermark_;
  int64_t offset = synced_offset_;
  auto count = [&](const cluster::PartitionState& state) {
    for (BrokerId id : state.isr) {
      auto member = state.registrations.find(id);
      offset = std::min(offset, member == state.registrations.end() ? -1 : CountedOffset(id, member->second));
    }
  };
  count(state_);
  if (changing_.has_value()) count(*changing_);
  return offset;
}

void Leadership::Advance() {
  if (under_min_insync() || !state_.eligible.empty() || state_.unused || !assignment_.journaled) return;
  int64_t offset = replicated_offset();
  // Who has nearly caught up is waited for; else it would run after a moving mark for ever (specification 15.3).
  for (const auto& [id, follower] : followers_) {
    if (InMaximalSet(id) || !IsReplica(id) || Contains(assignment_.leaving, id)) continue;
    if (!RegisteredNow(id, follower.czxid) || IsSlower(id) || follower.silence >= silence_max_) continue;
    if (now_ - follower.caught_up_at <= lag_time_max_) offset = std::min(offset, follower.synced_offset);
  }
  // Whatever is committed with the last follower must lie below the position that its removal records (B26).
  // That includes the position 0, under which a restarted member leads without a comparison.
  if (changing_.has_value() && state_.isr.size() > 1 && changing_->isr.size() == 1 && assignment_.compares_logs)
    offset = std::min(offset, changing_->alone_at.offset);
  high_watermark_ = std::max(high_watermark_, offset);
}

// ---- the in-sync set ----

bool Leadership::MayJoin(BrokerId id, const Follower& follower, int64_t leader_end) const {
  // A follower that was removed must fetch again, or one that is cut off would join and leave for ever. One that had
  // the whole log is exempt, because a fetch session does not repeat an idle fetch.
  if ((follower.removed && follower.synced_offset < leader_end) || follower.silence >= silence_max_) return false;
  // A follower learns the agreed start from its image, which may lag behind its registration and its fetches (B34).
  if (assignment_.agrees_start && state_.start.has_value() && follower.log_start_offset < state_.start->deleted)
    return false;
  return IsReplica(id) && !Contains(assignment_.leaving, id) && RegisteredNow(id, follower.czxid) &&
         follower.synced_offset >= std::max(high_watermark_, epoch_start_);
}

bool Leadership::FellBehind(BrokerId id, int64_t leader_end, absl::Duration now) const {
  if (!followers_.contains(id)) return true;
  const Follower& follower = followers_.at(id);
  // It had what was acknowledged and has it no more: a damaged disk, or one that did not sync.
  if (follower.synced_offset >= 0 && follower.synced_offset < high_watermark_) return true;
  if (follower.synced_offset >= leader_end) return false;
  return now - follower.caught_up_at > lag_time_max_ && !(Contains(assignment_.slow, id) && IsThere(id));
}

void Leadership::DropSlow(int64_t leader_end, absl::Duration now, cluster::PartitionState* wanted) const {
  if (assignment_.slow.empty() || damaged_) return;
  std::vector<BrokerId> slow = assignment_.slow;
  // One that would join must not displace a member.
  std::stable_partition(slow.begin(), slow.end(), [this](BrokerId id) { return !Contains(state_.isr, id); });
  for (const BrokerId id : slow) {
    const auto follower = followers_.find(id);
    const bool lags = follower != followers_.end() && follower->second.synced_offset < leader_end &&
                      now - follower->second.caught_up_at > lag_time_max_;
    const auto others = std::ranges::count_if(
        wanted->isr, [&](BrokerId other) { return other != id && (IsThere(other) || !Contains(state_.isr, other)); });
    if (!(IsSlower(id) || lags) || others < assignment_.min_insync_replicas) continue;
    std::erase(wanted->isr, id);
    wanted->registrations.erase(id);
  }
}

// Followers that are cut off at the same time do not reach the limit at the same time. If the first were removed, they
// might no longer be enough to take over (B50).
void Leadership::DropSilent(cluster::PartitionState* wanted) const {
  const auto silence = [this](BrokerId id) {
    return followers_.contains(id) ? followers_.at(id).silence : absl::Duration();
  };
  const auto fetching = std::ranges::count_if(wanted->isr, [&](BrokerId id) {
    return id == self_ || (silence(id) < silence_max_ / 2 && (IsThere(id) || !Contains(state_.isr, id)));
  });
  if (damaged_ || fetching < std::max(assignment_.min_insync_replicas, 2)) return;
  std::erase_if(wanted->isr, [&](BrokerId id) { return silence(id) >= silence_max_; });
  std::erase_if(wanted->registrations, [wanted](const auto& entry) { return !Contains(wanted->isr, entry.first); });
}

cluster::LogPosition Leadership::PositionAt(int64_t offset, LeaderEpoch earlier) const {
  return {offset > std::max(epoch_start_, copied_end_) ? state_.leader_epoch : earlier, offset};
}

// An unclean election stores none. Without one, this replica would lead uncompared after a restart, also from an old
// disk.
bool Leadership::LacksPosition() const {
  return state_.isr.size() == 1 && state_.unclean_epoch == state_.leader_epoch && state_.alone_at.offset == 0 &&
         state_.eligible.empty() && assignment_.replicas.size() > 1 && assignment_.compares_logs && epoch_start_ > 0 &&
         synced_offset_ >= epoch_start_;
}

bool Leadership::NoteSoleMember(cluster::PartitionState* wanted) const {
  if (wanted->isr.size() > 1) {
    wanted->alone_at = {};
  } else if (state_.isr.size() > 1 && assignment_.replicas.size() > 1 && assignment_.compares_logs) {
    if (synced_offset_ < epoch_start_) return false;
    wanted->alone_at = PositionAt(synced_offset_, epoch_before_);
    for (const auto& [id, registration] : state_.registrations) {
      if (id != self_ && Contains(state_.isr, id) && IsReplica(id)) wanted->eligible[id] = registration.log_dir_id;
    }
    wanted->eligible_offset = high_watermark_;
  } else if (LacksPosition()) {
    wanted->alone_at = PositionAt(synced_offset_, epoch_before_);
  }
  // A replica that was elected from outside the set may not have synced the records that the eligible ones have.
  const bool suffices_alone = assignment_.min_insync_replicas < 2 && synced_offset_ >= epoch_start_;
  if (wanted->isr.size() > 1 || suffices_alone) wanted->eligible.clear();
  if (wanted->eligible.empty()) wanted->eligible_offset = 0;
  return true;
}

bool Leadership::IsThere(BrokerId id) const {
  const auto member = state_.registrations.find(id);
  return member != state_.registrations.end() && RegisteredNow(id, member->second.czxid) &&
         (!Contains(assignment_.leaving, id) || Contains(assignment_.leaving, self_)) &&
         (IsReplica(id) || !IsReplica(self_));
}

bool Leadership::IsAlone() const {
  return std::none_of(state_.isr.begin(), state_.isr.end(), [this](BrokerId id) { return id != self_ && IsThere(id); });
}

bool Leadership::MayHaveItAll(BrokerId id) const {
  const auto member = state_.registrations.find(id);
  const auto registered = assignment_.registered.find(id);
  if (member == state_.registrations.end() || registered == assignment_.registered.end() ||
      member->second.log_dir_id != registered->second.log_dir_id) {
    return false;
  }
  // One that has restarted may have lost its tail, and this leader's high watermark may be too old to show that.
  const int64_t needed = assignment_.compares_logs ? std::min(last_damage_from_, epoch_start_) : 0;
  return member->second == registered->second || needed == 0 || CountedOffset(id, registered->second) >= needed;
}

bool Leadership::MayGetHeir() const {
  return std::ranges::any_of(state_.registrations, [this](const auto& member) {
    if (member.first == self_ || member.second.log_dir_id == cluster::kLostLogDirId) return false;
    const auto present = assignment_.registered.find(member.first);
    return present == assignment_.registered.end() || present->second.log_dir_id == member.second.log_dir_id;
  });
}

bool Leadership::OthersCanGoOn(int64_t leader_end) const {
  const auto others =
      std::count_if(state_.isr.begin(), state_.isr.end(), [this](BrokerId id) { return id != self_ && IsThere(id); });
  // Nobody is left alone in the set on the word of a registration (controller/election.cc).
  return others >= std::max(assignment_.min_insync_replicas, 2) && high_watermark_ >= leader_end;
}

bool Leadership::SuccessorIsReady() const {
  const auto member = state_.registrations.find(state_.successor);
  if (state_.successor_is_ready || member == state_.registrations.end()) return state_.successor_is_ready;
  return acknowledged_end_ <= high_watermark_ || acknowledged_end_ <= CountedOffset(member->first, member->second);
}

bool Leadership::AddEligibleHeirs(int64_t committed, cluster::PartitionState* state) const {
  for (const auto& [id, log_dir_id] : state_.eligible) {
    const auto registered = assignment_.registered.find(id);
    if (registered == assignment_.registered.end() || registered->second.log_dir_id != log_dir_id) continue;
    // One that cannot reach an isolated leader cannot confirm its log, which is complete by B31.
    const int64_t confirmed = CountedOffset(id, registered->second);
    if (confirmed < committed && !(confirmed < 0 && assignment_.replaceable && !damaged_)) continue;
    state->isr.push_back(id);
    // One that could join the set is a member like any other, even if it has had to copy its log again (B10). The
    // others count as restarted, so that their logs are compared.
    const bool caught_up = confirmed >= 0 && MayJoin(id, followers_.at(id), /*leader_end=*/INT64_MAX);
    state->registrations[id] = caught_up ? registered->second : Registration{0, log_dir_id};
  }
  return state->isr.size() > state_.isr.size();
}

void Leadership::NoteSingleHeir(int64_t committed, cluster::PartitionState* state) const {
  // Otherwise an earlier leader may have committed more.
  const bool commit_is_current = committed >= epoch_start_ && !assignment_.end_in_doubt;
  // An heir without records may not have synced its directory yet. Losing it must not count as a loss (B10).
  state->unused |= committed == 0 && commit_is_current;
  if (committed == 0 || !assignment_.compares_logs) return;
  // The heir may have restarted with an outdated log (B26). It need not have what is not committed.
  state->alone_at = PositionAt(committed, commit_is_current ? epoch_before_ : kNoEpoch);
  // The heir commits nothing alone, so the others stay complete, and can lead if it fails (B31).
  if (!commit_is_current || assignment_.min_insync_replicas < 2) return;
  state->eligible = state_.eligible;
  // A corrupt log would commit its gap if it led while the heir restarts.
  if (IsReplica(self_) && !corrupt_) state->eligible[self_] = state_.registrations.at(self_).log_dir_id;
  state->eligible.erase(state->isr.front());
  if (!state->eligible.empty()) state->eligible_offset = committed;
}

std::optional<cluster::PartitionState> Leadership::Resignation() const {
  // Without a comparison of logs, nothing else makes a shortened log wait for a member that is absent.
  const bool awaits_absent = assignment_.end_in_doubt && !assignment_.compares_logs;
  const bool has_heir = std::ranges::any_of(state_.isr, [&](BrokerId id) {
    return id != self_ && (MayHaveItAll(id) || (awaits_absent && !assignment_.registered.contains(id)));
  });
  cluster::PartitionState without = state_;
  const int64_t committed = std::max(high_watermark_, state_.eligible_offset);
  if (!has_heir && !AddEligibleHeirs(committed, &without)) return std::nullopt;
  without.leader = kNoBroker;
  std::erase(without.isr, self_);
  without.registrations.erase(self_);
  without.eligible.clear();
  without.eligible_offset = 0;
  without.alone_at = {};
  if (without.isr.size() == 1) NoteSingleHeir(committed, &without);
  return without;
}

std::optional<cluster::PartitionState> Leadership::Wanted(int64_t leader_end, absl::Duration now) const {
  if (changing_.has_value() || state_.leader != self_) return std::nullopt;
  if (damaged_ || (assignment_.replaceable && under_min_insync()) || (disk_full_ && OthersCanGoOn(leader_end))) {
    if (std::optional<cluster::PartitionState> without = Resignation()) return without;
  }
  if (!assignment_.journaled) return std::nullopt;
  // The controller takes out the dead as long as two members stay (controller/election.h).
  const bool alone = IsAlone();
  std::vector<BrokerId> order = assignment_.replicas;
  for (BrokerId id : state_.isr) {
    if (!Contains(order, id)) order.push_back(id);  // no replica any more
  }
  cluster::PartitionState wanted = state_;
  wanted.isr.clear();
  wanted.registrations.clear();
  for (BrokerId id : order) {
    if (Contains(state_.isr, id)) {
      // With damage here the others have what this replica lost, wherever they are.
      if (id != self_ && !damaged_ && (alone || FellBehind(id, leader_end, now))) continue;
      auto registration = state_.registrations.find(id);
      if (registration != state_.registrations.end()) wanted.registrations.insert(*registration);
    } else {
      auto follower = followers_.find(id);
      if (follower == followers_.end() || !MayJoin(id, follower->second, leader_end)) continue;
      wanted.registrations.insert(*assignment_.registered.find(id));
    }
    wanted.isr.push_back(id);
  }
  DropSilent(&wanted);
  DropSlow(leader_end, now, &wanted);
  if (!NoteSoleMember(&wanted)) return std::nullopt;
  const bool same = wanted.isr.size() == state_.isr.size() && wanted.eligible == state_.eligible && !LacksPosition() &&
                    std::is_permutation(wanted.isr.begin(), wanted.isr.end(), state_.isr.begin());
  wanted.unused = false;
  const std::optional<AgreedStart> start = NextStart(now);
  if (same && !(state_.unused && leader_end > 0)) {
    if (start == state_.start && SuccessorIsReady() == state_.successor_is_ready) return std::nullopt;
    wanted = state_;
  }
  wanted.start = start;
  wanted.successor_is_ready = SuccessorIsReady();
  return wanted;
}

std::optional<cluster::PartitionState> Leadership::BeginChange(int64_t leader_end, absl::Duration now) {
  changing_ = Wanted(leader_end, now);
  if (!changing_.has_value()) return std::nullopt;
  removals_.clear();
  for (const BrokerId id : state_.isr) {
    if (!Contains(changing_->isr, id)) removals_[id] = ExplainRemoval(id, leader_end, now);
  }
  return changing_;
}

Leadership::Removal Leadership::ExplainRemoval(BrokerId id, int64_t leader_end, absl::Duration now) const {
  if (id == self_) return {"resigned as leader", ""};
  if (!assignment_.registered.contains(id)) return {"is offline", ""};
  if (Contains(assignment_.leaving, id)) return {"is shutting down", ""};
  if (!IsReplica(id)) return {"was reassigned", ""};
  if (Contains(assignment_.slow, id)) return {"has a slow disk", ""};
  const auto member = state_.registrations.find(id);
  if (member == state_.registrations.end() || member->second.czxid == 0) return {"is not confirmed in sync", ""};
  const auto found = followers_.find(id);
  if (!IsThere(id) || found == followers_.end()) return {"restarted", ""};
  const Follower& follower = found->second;
  if (follower.silence >= silence_max_) return {"stopped fetching", follower.DescribePosition(leader_end)};
  if (follower.synced_offset >= 0 && follower.synced_offset < high_watermark_)
    return {"lost acknowledged records", follower.DescribePosition(leader_end)};
  return {"is lagging", follower.DescribeLag(leader_end, now, lag_time_max_)};
}

Leadership::Removal Leadership::RemovalOf(BrokerId id) const {
  const auto removal = removals_.find(id);
  return removal == removals_.end() ? Removal() : removal->second;
}

void Leadership::OnChangeDone(int32_t expected_version, int32_t version) {
  if (!changing_.has_value() || state_.version != expected_version) return;
  changing_->version = version;
  SetState(*std::exchange(changing_, std::nullopt));
}

void Leadership::OnChangeNotDone(int32_t expected_version) {
  if (!changing_.has_value() || state_.version != expected_version) return;
  changing_.reset();
  Advance();
}

void Leadership::CheckInvariants(int64_t leader_end) const {
  SYNOD_CHECK_LE(epoch_start_, leader_end);
  SYNOD_CHECK_LE(synced_offset_, leader_end);
  // As a follower it may have learned a high watermark beyond what it had synced.
  SYNOD_CHECK_LE(high_watermark_, std::max(synced_offset_, epoch_start_));
  const auto check = [this](const cluster::PartitionState& state) {
    SYNOD_CHECK(state.leader == (Contains(state.isr, self_) ? self_ : kNoBroker))
        << "leader " << state.leader.value() << ", ISR " << ToString(state.isr);
    for (const BrokerId id : state.isr) SYNOD_CHECK(std::ranges::count(state.isr, id) == 1) << ToString(state.isr);
  };
  check(state_);
  if (!changing_.has_value()) return;
  check(*changing_);
  SYNOD_CHECK(changing_->leader_epoch == state_.leader_epoch && changing_->version == state_.version);
  const AgreedStart next = changing_->start.value_or(AgreedStart());
  SYNOD_CHECK(next.RaisedTo(state_.start.value_or(AgreedStart())) == next) << "the leader lowers the agreed start";
  SYNOD_CHECK_LE(next.offset, high_watermark_);
}

}  // namespace synod::broker::replication
