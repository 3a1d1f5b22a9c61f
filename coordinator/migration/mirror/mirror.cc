#include "coordinator/migration/mirror/mirror.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/mirror/history.h"
#include "coordinator/migration/mirror/plan.h"

namespace synod::mirror {
namespace {

// The loop cannot wait for the observer and for Synod at once.
constexpr absl::Duration kAnswerWait = absl::Milliseconds(20);
// How long one step may take events before it turns to sending.
constexpr absl::Duration kReceiveLimit = absl::Milliseconds(200);
constexpr absl::Duration kResendDelay = absl::Milliseconds(50);
// An empty batch shows an idle mirror that Synod is unavailable, or that another process has taken over.
constexpr absl::Duration kHeartbeatInterval = absl::Seconds(2);
// How long digests may differ: after a DIFF by this process's clock, otherwise by the source's.
constexpr absl::Duration kUnprovenMismatchLimit = absl::Seconds(3);
constexpr absl::Duration kMismatchLimit = absl::Seconds(30);
constexpr uint64_t kMismatchLimitTransactions = 10;
constexpr char kReplaceAdvice[] = "check --from-zookeeper, or discard the mirror and copy again with --replace";

absl::Status TakenOver() { return absl::AbortedError("another `synod migrate` process has taken the mirror over"); }

}  // namespace

Mirror::Mirror(MirrorOptions options, Target* target, const Clock* clock)
    : options_(std::move(options)), target_(*target), clock_(*clock) {}

absl::Status Mirror::Start() {
  SYNOD_ASSIGN_OR_RETURN(const v1::DescribeMirrorReply described, target_.Describe());
  SYNOD_RETURN_IF_ERROR(CheckTarget(described));
  if (described.state().phase() != v1::MirrorState::PHASE_NONE) {
    // A mistyped source must not replace the one that the cut-over will use.
    SYNOD_RETURN_IF_ERROR(TakeOver(options_.replace ? options_.source : ""));
    options_.notice(complete_ ? "Took the mirror over at zxid " + zkdata::ZxidText(image_.zxid())
                              : "Took the mirror over; it needs a snapshot of ZooKeeper");
  }
  options_.observer.last_zxid = complete_ ? std::optional(image_.zxid()) : std::nullopt;
  observer_ = std::make_unique<zkobserver::Observer>(options_.observer);
  started_ = clock_.Monotonic();
  return absl::OkStatus();
}

absl::Status Mirror::TakeOver(const std::string& source) {
  SYNOD_ASSIGN_OR_RETURN(const v1::MirrorState state, target_.Begin(source));
  generation_ = state.generation();
  sequence_ = state.sequence();
  SYNOD_ASSIGN_OR_RETURN(image_, target_.ReadImage());
  if (!state.has_position() || options_.replace) return absl::OkStatus();
  if (image_.digest() != state.position().digest()) {
    options_.notice(
        "warning: Synod's znodes do not have ZooKeeper's last digest, so they are compared with a snapshot");
    return absl::OkStatus();
  }
  image_.set_zxid(state.position().zxid());
  complete_ = true;
  progress_.stored_zxid = image_.zxid();
  changed_ = true;  // ends the finishing phase of an abandoned cut-over
  return absl::OkStatus();
}

absl::Status Mirror::Step(absl::Duration wait) {
  const absl::Duration now = clock_.Monotonic();
  if (stored() && now - last_answer_ >= kHeartbeatInterval) changed_ = true;
  const bool sending = !batches_.empty() || (changed_ && !held());
  std::optional<zkobserver::Event> event = observer_->Next(sending ? absl::ZeroDuration() : wait);
  const bool received = event.has_value();
  const absl::Duration until = clock_.Monotonic() + kReceiveLimit;
  while (event) {
    SYNOD_RETURN_IF_ERROR(Handle(*std::move(event)));
    event = clock_.Monotonic() < until ? observer_->Next(absl::ZeroDuration()) : std::nullopt;
  }
  if (held() && clock_.Monotonic() - mismatch_->received >= kUnprovenMismatchLimit) return MismatchError();
  if (!sending || received) return Send(absl::ZeroDuration());
  return Send(std::min(wait, kAnswerWait));
}

absl::Status Mirror::StepSending(absl::Duration wait) {
  SYNOD_CHECK(complete_);
  return held() ? MismatchError() : Send(wait);
}

bool Mirror::stored() const { return complete_ && !changed_ && batches_.empty(); }

absl::Status Mirror::Handle(zkobserver::Event event) {
  if (auto* attached = std::get_if<zkobserver::Attached>(&event)) return OnAttached(std::move(*attached));
  if (auto* commits = std::get_if<zkobserver::Commits>(&event)) return OnCommits(std::move(*commits));
  if (const auto* detached = std::get_if<zkobserver::Detached>(&event)) return OnDetached(*detached);
  synced_ = std::get<zkobserver::Synced>(event);
  return absl::OkStatus();
}

absl::Status Mirror::OnAttached(zkobserver::Attached attached) {
  const std::string leader = HostPort(attached.leader.host, attached.leader.quorum_port);
  const bool first = progress_.attachments == 0;
  options_.notice(absl::StrCat("Attached to ZooKeeper's leader ", leader, " in epoch ", attached.epoch,
                               attached.image
                                   ? absl::StrCat(" with a snapshot of ", attached.image->nodes().size(),
                                                  " znodes at zxid ", zkdata::ZxidText(attached.image->zxid()))
                                   : absl::StrCat(", continuing after zxid ", zkdata::ZxidText(image_.zxid()))));
  if (held()) return MismatchError();
  if (attached.image) {
    mismatch_.reset();
    if (first) SYNOD_RETURN_IF_ERROR(options_.admit(*attached.image));
    if (generation_ == 0) SYNOD_RETURN_IF_ERROR(TakeOver(options_.source));
    const absl::Status same =
        first && options_.replace ? absl::OkStatus() : CheckSameEnsemble(image_, complete_, *attached.image);
    if (!same.ok()) {
      return absl::DataLossError(absl::StrCat(
          leader, " does not seem to lead the ensemble that was mirrored: ", same.message(), "; ", kReplaceAdvice));
    }
    zkdata::Changes difference = zkdata::Difference(image_, *attached.image);
    changes_.paths.merge(difference.paths);
    changes_.sessions.merge(difference.sessions);
    image_ = *std::move(attached.image);
    complete_ = true;
    MarkChanged();
  }
  unproven_ = !attached.image.has_value();
  if (mismatch_) mismatch_->received = clock_.Monotonic();
  progress_.attached = true;
  ++progress_.attachments;
  progress_.leader = std::move(attached.leader);
  progress_.servers = std::move(attached.servers);
  progress_.epoch = attached.epoch;
  progress_.digest_verified = false;
  progress_.source_error = absl::OkStatus();
  return attached.digest ? CheckDigest(image_.zxid(), clock_.WallMillis(), *attached.digest) : absl::OkStatus();
}

absl::Status Mirror::OnCommits(zkobserver::Commits commits) {
  for (zkdata::Txn& txn : commits.txns) {
    const int64_t zxid = txn.zxid;
    const int64_t time_ms = txn.time_ms;
    const std::optional<uint64_t> digest = txn.digest;
    const bool has_effect = !txn.parts.empty();
    image_.Apply(std::move(txn), &changes_);
    if (digest) {
      SYNOD_RETURN_IF_ERROR(CheckDigest(zxid, time_ms, *digest));
    } else if (has_effect) {
      progress_.digest_verified = false;
      if (!std::exchange(warned_of_digests_, true)) {
        options_.notice(
            "warning: ZooKeeper sends no digests (it is older than 3.6, or has digest.enabled=false), so the mirror "
            "cannot be checked against it");
      }
    }
    ++unplanned_.transactions;
  }
  MarkChanged();
  return absl::OkStatus();
}

absl::Status Mirror::CheckDigest(int64_t zxid, int64_t time_ms, uint64_t digest) {
  progress_.digest_verified = image_.MatchesDigest(digest);
  if (progress_.digest_verified) {
    unproven_ = false;
    mismatch_.reset();
    return absl::OkStatus();
  }
  if (!mismatch_) mismatch_ = Mismatch{.zxid = zxid, .source_time_ms = time_ms, .received = clock_.Monotonic()};
  mismatch_->digest = digest;
  const bool persists = ++mismatch_->transactions >= kMismatchLimitTransactions &&
                        absl::Milliseconds(time_ms) - absl::Milliseconds(mismatch_->source_time_ms) >= kMismatchLimit;
  return persists ? MismatchError() : absl::OkStatus();
}

absl::Status Mirror::MismatchError() const {
  const std::string differs =
      "ZooKeeper's digest has differed from the mirror's since zxid " + zkdata::ZxidText(mismatch_->zxid);
  if (!unproven_) return absl::DataLossError(differs + "; copy again from a snapshot with `synod migrate --replace`");
  return absl::DataLossError(
      absl::StrCat(differs, ", so another ensemble may be at these addresses, and its commits were not sent to Synod; ",
                   kReplaceAdvice));
}

absl::Status Mirror::OnDetached(const zkobserver::Detached& detached) {
  if (detached.fatal) {
    if (!complete_ || !absl::IsDataLoss(detached.why)) return detached.why;
    return absl::Status(detached.why.code(), absl::StrCat(detached.why.message(), "; ", kReplaceAdvice));
  }
  // Only a failed attempt ends the wait: a snapshot may take longer than the timeout.
  if (progress_.attachments == 0 && clock_.Monotonic() - started_ >= options_.attach_timeout)
    return CannotAttach(detached.why);
  if (std::exchange(progress_.attached, false))
    options_.notice(absl::StrCat("Lost ZooKeeper's leader (", detached.why.message(), "); attaching again"));
  progress_.source_error = detached.why;
  return absl::OkStatus();
}

void Mirror::MarkChanged() {
  changed_ = true;
  if (!unplanned_.since) unplanned_.since = clock_.Monotonic();
}

// While an update is being sent, later commits collect in changes_, where repeated writes to a znode count once.
absl::Status Mirror::Send(absl::Duration wait) {
  if (batches_.empty()) {
    if (!changed_ || held()) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(batches_, PlanUpdate(image_, changes_));
    for (v1::MirrorBatch& batch : batches_) batch.set_finishing(finishing_);
    batches_.back().mutable_position()->set_digest(PositionDigest());
    changes_ = {};
    changed_ = false;
    planned_ = std::exchange(unplanned_, {});
  }
  if (!in_flight_) {
    if (const absl::Duration delay = retry_at_ - clock_.Monotonic(); delay > absl::ZeroDuration()) {
      target_.Pause(std::min(wait, delay));
      return absl::OkStatus();
    }
    batches_.front().set_generation(generation_);
    batches_.front().set_sequence(sequence_ + 1);
    target_.StartApply(batches_.front());
    in_flight_ = true;
  }
  const std::optional<absl::StatusOr<v1::MirrorState>> answer = target_.AwaitApply(wait);
  return answer ? OnAnswer(*answer) : absl::OkStatus();
}

absl::Status Mirror::OnAnswer(const absl::StatusOr<v1::MirrorState>& answer) {
  in_flight_ = false;
  last_answer_ = clock_.Monotonic();
  if (absl::IsUnavailable(answer.status())) {
    if (progress_.target_error.ok())
      options_.notice(absl::StrCat("Synod is unavailable (", answer.status().message(), "); trying again"));
    progress_.target_error = answer.status();
    retry_at_ = last_answer_ + kResendDelay;
    return absl::OkStatus();
  }
  if (absl::IsAborted(answer.status())) return TakenOver();
  // Too large for the server to read, and so to name. Such a znode travels alone.
  if (absl::IsResourceExhausted(answer.status()) && batches_.front().znodes_size() == 1) {
    const v1::MirroredZnode& znode = batches_.front().znodes(0);
    return absl::FailedPreconditionError(
        absl::StrCat("Synod refused an update: the znode ", Printable(znode.path()), " has ", znode.data().size(),
                     " bytes of data; raise jute.maxbuffer on every Synod server and restart them"));
  }
  if (!answer.ok())
    return absl::Status(answer.status().code(), absl::StrCat("Synod refused an update: ", answer.status().message()));
  if (!std::exchange(progress_.target_error, absl::OkStatus()).ok()) options_.notice("Synod is available again");
  ++sequence_;
  if (batches_.front().has_position()) {
    progress_.stored_zxid = batches_.front().position().zxid();
    planned_ = {};
  }
  batches_.pop_front();
  return absl::OkStatus();
}

absl::Status Mirror::Verify() {
  SYNOD_CHECK(stored());
  if (mismatch_) {
    return absl::FailedPreconditionError(absl::StrCat(
        "ZooKeeper's last digest, at zxid ", zkdata::ZxidText(image_.zxid()),
        ", is not the mirror's; a leader's digest can be wrong until the next write, so write a znode and try again"));
  }
  SYNOD_RETURN_IF_ERROR(options_.admit(image_));
  SYNOD_ASSIGN_OR_RETURN(const zkdata::Image found, target_.ReadImage());
  const absl::Status equal = CheckStored(image_, found);
  if (equal.ok()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const v1::DescribeMirrorReply described, target_.Describe());
  if (described.state().generation() != generation_) return TakenOver();
  return absl::DataLossError(absl::StrCat("Synod's state is not ZooKeeper's at zxid ", zkdata::ZxidText(image_.zxid()),
                                          ": ", equal.message(), "; copy again with `synod migrate --replace`"));
}

void Mirror::SetFinishing(bool finishing) {
  finishing_ = finishing;
  changed_ = complete_;
}

absl::Status Mirror::Finish(int64_t zxid) {
  SYNOD_CHECK(stored());
  v1::FinishMirrorRequest request;
  request.set_generation(generation_);
  request.mutable_position()->set_zxid(image_.zxid());
  request.mutable_position()->set_digest(PositionDigest());
  request.set_zxid(std::max(zxid, image_.zxid()));
  const absl::Status finished = target_.Finish(std::move(request)).status();
  return absl::IsAborted(finished) ? TakenOver() : finished;
}

MirrorProgress Mirror::progress() const {
  MirrorProgress progress = progress_;
  progress.digest_differs = mismatch_.has_value();
  progress.lag_transactions = planned_.transactions + unplanned_.transactions;
  // Those that the observer has not handed over, or that the leader has only proposed.
  if (const int64_t ahead = progress.attached ? observer_->leader_zxid() : 0; ahead > image_.zxid()) {
    const int64_t epoch_start = ahead & ~int64_t{UINT32_MAX};
    progress.lag_transactions += static_cast<uint64_t>(ahead - std::max(image_.zxid(), epoch_start));
  }
  if (const std::optional<absl::Duration> since = planned_.since ? planned_.since : unplanned_.since)
    progress.lag_time = clock_.Monotonic() - *since;
  progress.unsent_znodes = changes_.paths.size();
  for (const v1::MirrorBatch& batch : batches_)
    progress.unsent_znodes += static_cast<uint64_t>(batch.znodes_size() + batch.deleted_paths_size());
  return progress;
}

std::optional<zkobserver::Synced> Mirror::TakeSynced() { return std::exchange(synced_, std::nullopt); }

}  // namespace synod::mirror
