#include "broker/replication/partition.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/cluster/mixed_cluster.h"
#include "broker/log/range_repair.h"
#include "broker/replication/follower.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/replica_rewind.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/check.h"

namespace synod::broker::replication {
namespace {

// Logs how the in-sync set differs from `before`.
void LogInSyncChange(const Partition& partition, const std::vector<BrokerId>& before, EventLog* events) {
  const std::vector<BrokerId>& after = partition.leadership()->state().isr;
  if (after == before) return;
  const std::string name = partition.name().ToString();
  const std::string sets = absl::StrCat("ISR ", ToString(before), " -> ", ToString(after));
  for (const BrokerId id : before) {
    if (Contains(after, id)) continue;
    const Leadership::Removal removal = partition.leadership()->RemovalOf(id);
    events->Add(
        {name, absl::StrCat("ISR shrank (replica ", id.value(), " ", removal.reason, ")"), sets + removal.detail});
  }
  for (const BrokerId id : after) {
    if (!Contains(before, id))
      events->Add({name, absl::StrCat("ISR expanded (replica ", id.value(), " caught up)"), sets});
  }
}

}  // namespace

Partition::Partition(Surroundings* surroundings, LogDirectory* directory, TopicPartition name,
                     std::unique_ptr<log::PartitionLog> log, int64_t high_watermark, std::optional<bool> reported)
    : surroundings_(surroundings),
      name_(std::move(name)),
      directory_(directory),
      replica_log_(this, surroundings, std::move(log), high_watermark,
                   [this] { role_ == Role::kFollower ? surroundings_->on_moved(this) : Settle(); }),
      reported_(reported.value_or(replica_log_.high_watermark() > 0)),
      follower_(std::make_unique<Follower>(this, &replica_log_, surroundings)),
      rewind_(std::make_unique<ReplicaRewind>(this, &replica_log_)),
      start_(std::make_unique<ReplicaStart>(this, &replica_log_, surroundings)) {
  // A batch may reach the disk before the journal has its epoch, but not before the ensemble has.
  const cluster::PartitionInfo* const info = directory->image().partition(name_);
  const bool altered = info != nullptr && info->state.has_value() && directory->image().trusted(name_) &&
                       info->state->leader_epoch < replica_log_.log()->last_epoch();
  const std::optional<int64_t> corrupt = FindUnknownEpoch(*this, altered, surroundings->events);
  if (corrupt.has_value()) replica_log_.TruncateTo(*corrupt, /*end_in_doubt=*/altered);
  replica_log_.log()->SettleMarkers(replica_log_.high_watermark());
}

Partition::~Partition() { Retire(); }

void Partition::Retire() {
  if (std::exchange(retired_, true)) return;
  replica_log_.syncs().Cancel();
  replica_log_.CancelSetAside();
  Rest();
  replica_log_.Notify(PartitionObserver::Change::kGone);
  directory_->syncs()->Forget(log());
}

void Partition::ReplaceLog(LogDirectory* directory, std::unique_ptr<log::PartitionLog> log) {
  reported_ = MayHaveReported();
  replica_log_.Replace(std::move(log));
  directory_ = directory;
  BeginOwnEpoch();
  // Whoever waited for a sync of the old log is not called.
  if (role_ == Role::kFollower) surroundings_->on_moved(this);
  Sync([this] { OnSynced(); });
}

bool Partition::MayHaveReported() const {
  return reported_ || own_offset() > 0 || (!surroundings_->options->sync_before_ack && high_watermark() > 0);
}

int64_t Partition::ReadLimit(Isolation isolation) const {
  if (isolation == Isolation::kReplica) return log()->end_offset();
  return isolation == Isolation::kReadCommitted ? last_stable_offset() : high_watermark();
}

void Partition::LogInfo(std::string kind, std::string detail) {
  surroundings_->events->Add({name_.ToString(), std::move(kind), std::move(detail)});
}

void Partition::Sync(absl::AnyInvocable<void()> done) {
  if (replica_log_.Intact()) replica_log_.syncs().Sync(std::move(done));
}

void Partition::CheckpointIfDue(size_t* epoch_checkpoints) {
  // A sync leaves out the records after a gap if their checkpoint does not fit. Any later checkpoint adds them (B33).
  if (replica_log_.syncs().RequestCheckpoint(epoch_checkpoints) || (!IsSynced() && log()->checkpoint_due())) {
    Sync([this] { OnSynced(); });
  } else if (leadership_ != nullptr && high_watermark() < own_offset()) {
    OnSynced();
  }
}

// ---- invariants ----

void Partition::CheckInvariants() const {
  replica_log_.CheckInvariants();
  if (replica_log_.dead()) return;
  directory_->syncs()->CheckInvariants();
  SYNOD_CHECK(log()->start_offset() <= last_stable_offset() && last_stable_offset() <= high_watermark());
  SYNOD_CHECK_EQ(role_ == Role::kNone, leader_ == kNoBroker);
  SYNOD_CHECK_EQ(role_ == Role::kLeader, leadership_ != nullptr);
  if (leadership_ == nullptr) {
    SYNOD_CHECK(waits_.empty() && deletion_waits_.empty());
    return;
  }
  leadership_->CheckInvariants(log()->end_offset());
  SYNOD_CHECK_EQ(leadership_->high_watermark(), high_watermark());
  SYNOD_CHECK_EQ(leadership_->state().leader_epoch.value(), epoch_.value());
  SYNOD_CHECK_LE(log()->last_epoch().value(), epoch_.value());
  SYNOD_CHECK(waits_.empty() || waits_.begin()->first.first > high_watermark()) << "a producer was not answered";
}

// ---- roles ----

void Partition::Lead(const cluster::PartitionState& state, Assignment assignment) {
  if (role_ == Role::kLeader && epoch_ == state.leader_epoch) {
    const bool was_linked = linked();
    leadership_->SetAssignment(std::move(assignment));
    if (was_linked) BeginOwnEpoch();
    const std::vector<BrokerId> before = leadership_->state().isr;
    leadership_->OnState(state);
    LogInSyncChange(*this, before, surroundings_->events);
    Settle();
    return MaybeWantChange();
  }
  // Who waits for records of an earlier epoch of this broker goes on waiting: they are still in this log.
  if (!assignment.linked) log()->BeginEpoch(state.leader_epoch);
  replica_log_.CancelSetAside();
  if (role_ != Role::kLeader) replica_log_.damage().repair().OnLeading();
  rewind_->OnLeading();
  if (role_ != Role::kLeader) {
    LogInfo("became leader", absl::StrCat("leader epoch ", state.leader_epoch.value(), ", end offset ",
                                          log()->end_offset(), ", ISR ", ToString(state.isr)));
  }
  OnCandidate();
  role_ = Role::kLeader;
  leader_ = state.leader;
  epoch_ = state.leader_epoch;
  follower_->OnNewRole();
  ++surroundings_->counts.leaderships;
  const int64_t end = log()->end_offset();
  unacknowledged_from_ = std::min(unacknowledged_from(), end);
  const BrokerOptions& options = *surroundings_->options;
  leadership_ = std::make_unique<Leadership>(
      state.leader,
      Leadership::Beginning{
          .state = state,
          .epoch_start = end,
          .synced_offset = own_offset(),
          .high_watermark = high_watermark(),
          .now = surroundings_->clock->Monotonic(),
          .lag_time_max = options.replica_lag_time_max,
          .last_epoch = log()->last_epoch(),
          .log_start = log()->start_offset(),
          .unacknowledged_from = unacknowledged_from_,
          .silence_max = options.removes_silent_followers ? options.peer_timeout : absl::InfiniteDuration()},
      std::move(assignment));
  // The first agreed start includes what was erased on purpose. It may be a deletion that an absent replica has missed.
  // If it may also be expiry, links and backups must not take it for a deletion that was requested.
  if (const int64_t erased = log()->erased_offset(); !state.start.has_value())
    leadership_->WantStart({.offset = erased, .deleted = log()->settings().expires() ? 0 : erased}, /*urgent=*/false);
  if (!IsSynced()) {
    Sync([this] {
      OnSynced();
      MaybeWantChange();  // it cannot become the sole in-sync replica before this sync
    });
  }
  replica_log_.Notify(PartitionObserver::Change::kRole);
  Settle();
  MaybeWantChange();
}

void Partition::Follow(const cluster::PartitionState& state) {
  follower_->OnState(state);
  if (role_ == Role::kFollower && epoch_ == state.leader_epoch) return;
  if (leader_ != state.leader) {
    LogInfo(absl::StrCat("became follower of broker ", state.leader.value()),
            absl::StrCat("leader epoch ", state.leader_epoch.value(), ", end offset ", log()->end_offset()));
  }
  role_ = Role::kFollower;
  leader_ = state.leader;
  epoch_ = state.leader_epoch;
  follower_->OnNewRole();
  StopLeading();
  replica_log_.syncs().SyncStart();
  replica_log_.Notify(PartitionObserver::Change::kRole);
}

void Partition::Rest() {
  if (role_ == Role::kNone) return;
  role_ = Role::kNone;
  leader_ = kNoBroker;
  StopLeading();
  replica_log_.Notify(PartitionObserver::Change::kRole);
}

void Partition::BeginOwnEpoch() {
  if (role_ == Role::kLeader && !linked() && log()->last_epoch() < epoch_) log()->BeginEpoch(epoch_);
}

void Partition::StopLeading() {
  unacknowledged_from_ = linked() ? -1 : unacknowledged_from();
  leadership_.reset();
  AnswerAll(ErrorCode::kNotLeaderOrFollower);
}

// ---- leading: clients ----

ErrorCode Partition::CheckLeader(int32_t asked) const {
  if (asked >= 0 && asked < epoch_.value()) return ErrorCode::kFencedLeaderEpoch;
  if (asked > epoch_.value()) return ErrorCode::kUnknownLeaderEpoch;
  return role_ == Role::kLeader && directory_->is_open() && !broken() ? ErrorCode::kNone
                                                                      : ErrorCode::kNotLeaderOrFollower;
}

// A leader whose log may be short does not know its producers' sequence numbers, and is about to resign.
bool Partition::MayAppend() {
  return directory_->is_open() && replica_log_.Intact() && !(log()->end_in_doubt() && leadership_->CanResign());
}

log::Appended Partition::Append(const OwnedBytes& batch) {
  SYNOD_CHECK(role_ == Role::kLeader);
  if (!MayAppend()) return {.error = ErrorCode::kKafkaStorageError};
  // Producers retry after this error, so one that comes early waits for the promotion.
  if (linked()) return {ErrorCode::kNotEnoughReplicas, "the topic awaits `synod link promote`, or is being restored"};
  if (log()->settings().read_only) return {ErrorCode::kNotEnoughReplicas, "the topic has synod.read.only=true"};
  return FinishAppend(log()->AppendAsLeader(batch, epoch_, surroundings_->clock->WallMillis()), batch.bytes.size());
}

log::Appended Partition::AppendMarker(const TransactionMarker& marker) {
  SYNOD_CHECK(role_ == Role::kLeader);
  if (!MayAppend()) return {.error = ErrorCode::kKafkaStorageError};
  if (linked()) return {.error = ErrorCode::kPolicyViolation};
  return FinishAppend(log()->AppendMarker(marker, epoch_, surroundings_->clock->WallMillis()), 0);
}

absl::Status Partition::AppendCopied(const OwnedBytes& batches) {
  SYNOD_CHECK(linked());
  if (!directory_->is_open() || !replica_log_.Intact()) return absl::UnavailableError("the log directory is offline");
  const int64_t before = log()->end_offset();
  // As for any leader that was elected while it was still copying a compacted log (B19).
  absl::Status status = log()->purged_offset() > before ? log()->SetPurgedOffset(before) : absl::OkStatus();
  if (status.ok()) status = log()->AppendAsFollower(batches, surroundings_->clock->WallMillis());
  if (!status.ok() && !absl::IsInvalidArgument(status)) FinishAppend(status, 0);
  // After a shortage, the first batches may be there.
  if (log()->end_offset() > before && !replica_log_.dead() && linked()) {
    leadership_->OnCopied(log()->end_offset());
    written_.bytes += static_cast<int64_t>(batches.bytes.size());
    FinishAppend(log::Appended{.base_offset = before}, 0);
  }
  return status;
}

log::Appended Partition::FinishAppend(absl::StatusOr<log::Appended> appended, size_t produced_bytes) {
  if (!appended.ok()) {
    replica_log_.Succeeded(appended.status());
    if (absl::IsResourceExhausted(appended.status())) {
      leadership_->OnDiskFull(surroundings_->clock->Monotonic());
      MaybeWantChange();
    }
    return {.error = ErrorCode::kKafkaStorageError, .message = std::string(appended.status().message())};
  }
  if (appended->error != ErrorCode::kNone || appended->duplicate) return *std::move(appended);
  surroundings_->counts.produced_bytes += produced_bytes;
  written_.offsets += log()->end_offset() - appended->base_offset;
  written_.bytes += static_cast<int64_t>(produced_bytes);
  leadership_->OnAppended(appended->base_offset, surroundings_->clock->Monotonic());
  if (leadership_->state().unused) MaybeWantChange();
  replica_log_.Notify(PartitionObserver::Change::kAppended);
  replica_log_.OnAppended();
  if (replica_log_.needs_sync()) {
    Sync([this] { OnSynced(); });
  } else {
    OnSynced();
  }
  return *std::move(appended);
}

void Partition::OnSynced() {
  if (!replica_log_.Intact() || leadership_ == nullptr) return;
  leadership_->OnSynced(own_offset());
  Settle();
}

Partition::Wait Partition::WhenReplicated(int64_t offset, absl::AnyInvocable<void(ErrorCode)> done) {
  const Wait wait{offset, ++next_wait_};
  waits_.emplace(wait, std::move(done));
  Settle();
  return wait;
}

bool Partition::AcknowledgeAlone(int64_t end) {
  if (leadership_ == nullptr || leadership_->hands_over()) return false;
  leadership_->OnAcknowledgedAlone(end);
  acknowledged_alone_ = end;
  return true;
}

Partition::Wait Partition::WhenDeletedEverywhere(int64_t offset, absl::AnyInvocable<void(ErrorCode)> done) {
  const Wait wait{offset, ++next_wait_};
  deletion_waits_.emplace(wait, std::move(done));
  Settle();
  return wait;
}

void Partition::WantStart(const AgreedStart& start, bool urgent) {
  leadership_->WantStart(start, urgent);
  if (!urgent) return;
  MaybeWantChange();
  Settle();
}

void Partition::OnSkippedTo(int64_t offset) {
  leadership_->OnSkippedTo(offset, surroundings_->clock->Monotonic());
  // As after an election, every waiting fetch must be judged again.
  replica_log_.Notify(PartitionObserver::Change::kRole);
}

void Partition::Retain() {
  if (!directory_->responsive() || !replica_log_.Intact()) return;
  start_->Retain();
  if (!directory_->is_open() || broken()) return;
  Settle();
  if (std::exchange(checkpointed_end_, log()->end_offset()) == log()->end_offset()) return;
  log()->WantCheckpoint();
  Sync([this] { OnSynced(); });
}

std::optional<log::PartitionLog::Compaction> Partition::BeginCompaction(bool followers_recopy) {
  const bool repairs = log()->repair().draft() == log::SegmentDraft::State::kComplete;
  if (!repairs && (!log()->settings().compact || compaction_held_ || rewind_->Pending())) return std::nullopt;
  if (!replica_log_.Intact()) return std::nullopt;
  if (repairs) replica_log_.OnRewrite();
  if (leadership_ != nullptr) {
    log()->KeepTombstonesFrom(leadership_->SlowestFollower(/*with_offline=*/!followers_recopy));
  } else {
    log()->KeepTombstonesFrom(followers_recopy ? INT64_MAX : follower_->leader_purged_offset());
  }
  auto compaction = log()->BeginCompaction(high_watermark(), surroundings_->clock->WallMillis());
  compacting_ = compaction.has_value();
  return compaction;
}

bool Partition::CompactTo(int64_t offset) {
  if (!replica_log_.Intact() || !log()->CompactTo(offset)) return false;
  Sync([this] {
    OnSynced();
    surroundings_->on_wants_compaction();
  });
  return true;
}

bool Partition::PollCompaction(std::function<void()> on_progress) {
  compacting_ = !retired_ && directory_->is_open() && replica_log_.Intact() && log()->PollCompaction();
  if (!compacting_ || !directory_->responsive()) return compacting_;
  Sync([this, on_progress = std::move(on_progress)] {
    OnSynced();
    on_progress();
  });
  return true;
}

// ---- who waits ----

void Partition::Settle() {
  if (leadership_ == nullptr) return AnswerAll(ErrorCode::kNotLeaderOrFollower);
  if (!replica_log_.Intact(std::max(high_watermark(), leadership_->high_watermark()))) return;
  if (leadership_->high_watermark() > high_watermark()) {
    replica_log_.RaiseHighWatermark(leadership_->high_watermark());
    replica_log_.Notify(PartitionObserver::Change::kHighWatermark);
  }
  if (!waits_.empty()) {
    // In this order: what came below the high watermark in time has enough copies, whoever left since.
    const bool too_few = leadership_->under_min_insync();
    const int64_t replicated = leadership_->replicated_offset();
    AnswerUpTo(&waits_, high_watermark(), ErrorCode::kNone);
    if (too_few) AnswerUpTo(&waits_, replicated, ErrorCode::kNotEnoughReplicasAfterAppend);
  }
  if (!deletion_waits_.empty()) AnswerUpTo(&deletion_waits_, start_->low_watermark(), ErrorCode::kNone);
}

// Answers may lead to further calls of this object, so nothing is held across them.
void Partition::AnswerUpTo(Waits* waits, int64_t offset, ErrorCode error) {
  while (!waits->empty() && waits->begin()->first.first <= offset) {
    absl::AnyInvocable<void(ErrorCode)> done = std::move(waits->begin()->second);
    waits->erase(waits->begin());
    done(error);
  }
}

void Partition::AnswerAll(ErrorCode error) {
  AnswerUpTo(&waits_, INT64_MAX, error);
  AnswerUpTo(&deletion_waits_, INT64_MAX, error);
}

// ---- leading: followers ----

void Partition::OnFollowerFetched(BrokerId follower, int64_t czxid, int64_t offset, int64_t log_start_offset,
                                  bool serves_consumers) {
  if (leadership_ == nullptr) return;
  if (!start_->is_agreed() && offset >= high_watermark() && !leadership_->InMaximalSet(follower) &&
      cluster::MustStoreStartToJoin(leadership_->state(), follower, log_start_offset, log()->start_offset()))
    return;
  const bool lost_some = offset < high_watermark();
  leadership_->OnFetched(follower, czxid, offset, log_start_offset, log()->end_offset(),
                         surroundings_->clock->Monotonic());
  if (serves_consumers) leadership_->OnServesConsumers(follower, czxid);
  Settle();
  if (leadership_ != nullptr && (lost_some || leadership_->AwaitsFetches())) MaybeWantChange();
}

void Partition::CheckInSync() {
  replica_log_.damage().WatchReadErrors();
  replica_log_.damage().repair().Begin();
  if (role_ == Role::kFollower && replica_log_.damage().from() >= 0) {
    follower_->CutDamage();
    surroundings_->on_moved(this);
  }
  if (leadership_ == nullptr) return;
  leadership_->OnTime(surroundings_->clock->Monotonic());
  Settle();
  MaybeWantChange();
}

void Partition::CheckSilentFollowers(absl::FunctionRef<absl::Duration(BrokerId)> silence_of) {
  if (leadership_ != nullptr && leadership_->OnSilences(silence_of, surroundings_->clock->Monotonic())) CheckInSync();
}

void Partition::ReportDamage() {
  leadership_->OnDamage(damage().from() >= 0, damage().last_from(), /*corrupt=*/log()->damaged_from() >= 0);
}

void Partition::MaybeWantChange() {
  if (leadership_ == nullptr) return;
  ReportDamage();
  if (leadership_->WantsChange(log()->end_offset(), surroundings_->clock->Monotonic())) {
    surroundings_->on_wants_change(this);
  }
}

std::optional<cluster::PartitionState> Partition::BeginInSyncChange() {
  if (leadership_ == nullptr || !directory_->is_open() || broken()) return std::nullopt;
  const absl::Duration now = surroundings_->clock->Monotonic();
  if (leadership_->WantsToStandAlone(log()->end_offset(), now)) {
    // A sole member that loses its directory may have had records, so the partition would wait for an operator (B10).
    const bool has_followers = leadership_->state().isr.size() > 1 || leadership_->under_replicated();
    if (has_followers && !log()->RequireDurableDirectory()) {
      Sync([this] { MaybeWantChange(); });
      return std::nullopt;
    }
    if (!replica_log_.damage().ProveOldRecords()) return std::nullopt;
  }
  ReportDamage();
  std::optional<cluster::PartitionState> next = leadership_->BeginChange(log()->end_offset(), now);
  if (next.has_value() && next->leader == kNoBroker) {
    const char* cause = isolated_ ? "its followers cannot reach it" : "the disk is full";
    if (replica_log_.damage().from() >= 0)
      cause = replica_log_.damage().has_bad_segment() ? "a segment is unreadable" : "the log is corrupt";
    surroundings_->events->Add({name_.ToString(), absl::StrCat("resigning as leader (", cause, ")"), "", true});
  }
  return next;
}

void Partition::OnInSyncChangeDone(int32_t expected_version, int32_t version) {
  if (leadership_ == nullptr) return;
  const std::vector<BrokerId> before = leadership_->state().isr;
  leadership_->OnChangeDone(expected_version, version);
  LogInSyncChange(*this, before, surroundings_->events);
  const size_t after = leadership_->state().isr.size();
  if (after < before.size()) ++surroundings_->counts.in_sync_shrinks;
  if (after > before.size()) ++surroundings_->counts.in_sync_expands;
  Settle();
  MaybeWantChange();
}

void Partition::OnInSyncChangeNotDone(int32_t expected_version) {
  if (leadership_ == nullptr) return;
  leadership_->OnChangeNotDone(expected_version);
  Settle();
  MaybeWantChange();
}

}  // namespace synod::broker::replication
