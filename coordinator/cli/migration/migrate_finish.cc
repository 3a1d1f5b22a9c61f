#include "coordinator/cli/migration/migrate_finish.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/migration/mirror/cutover_proof.h"
#include "coordinator/migration/zkdata/txn.h"
#include "coordinator/migration/zkobserver/votes.h"

namespace synod::cli {
namespace {

using zkobserver::SourceServer;
using zkobserver::VotePoll;

constexpr absl::Duration kCutoverSlice = absl::Milliseconds(10);
// The source is idle once it has committed nothing for this long.
constexpr absl::Duration kSourceIdleTime = absl::Milliseconds(50);
// How long the source may take to become idle, to end an election, or to stop.
constexpr absl::Duration kSourceSettleLimit = absl::Seconds(3);
// A follower must be silent for at least this long before the sync request is sent, and stay so.
constexpr absl::Duration kFollowerSilence = absl::Milliseconds(250);
constexpr absl::Duration kOpenProposalLimit = absl::Seconds(1);
// Synod's last commit before the stop may take this long even if sessions are shorter: it covers an election.
constexpr absl::Duration kMinCommitLimit = absl::Seconds(3);
constexpr absl::Duration kKeepAliveInterval = absl::Milliseconds(250);
// Each check leaves up to two connections in a frozen server's listen queue. With 50, it would seem unreachable.
constexpr int kMaxStepPrompts = 10;

constexpr char kFromFilesAdvice[] = "`synod migrate --finish --from-files DIR...` with the servers' data directories";

class Cutover {
 public:
  Cutover(Environment* env, MigrateRun* run, const FinishOptions* options)
      : env_(*env),
        run_(*run),
        mirror_(run->mirror()),
        options_(*options),
        say_([run](std::string_view sentence) { run->Say(sentence); }),
        steps_(env, options->hook, say_, [this](absl::Duration time) { Pump(time); }) {}

  int Run() {
    absl::Status status = Prepare();
    if (status.ok()) status = Step(CutoverStep::kCutClients, roles_.all, &Cutover::AwaitIdle);
    if (status.ok()) status = CheckRolesAgain();
    if (status.ok()) status = Step(CutoverStep::kFreezeFollowers, roles_.followers, &Cutover::AwaitSilence);
    if (status.ok()) status = Prove();
    if (status.ok()) status = Step(CutoverStep::kStopServers, roles_.all, &Cutover::AwaitStop);
    if (status.ok()) status = CheckAfterStop();
    if (!status.ok()) return Abandon(status);
    const int64_t zxid = mirror::HighestZxid(*last_commit_, epoch_);
    return OpenSynod(
        env_, [&] { return mirror_.Finish(zxid); }, zxid, steps_, roles_.all, say_);
  }

 private:
  absl::Duration Now() const { return clock_.Monotonic(); }

  // Keeps the mirror and the source's sessions going. The mirror's first error is kept for Check.
  void Pump(absl::Duration time) {
    if (!mirror_status_.ok()) return absl::SleepFor(time);
    mirror_status_ = mirror_.Step(time);
    if (begun_ == CutoverStep::kStopServers && steps_.by_hand()) ReportSynodsAvailability();
    if (!begun_ || kept_alive_zxid_ == mirror_.image().zxid() || Now() < next_keep_alive_) return;
    KeepSessionsAlive();
  }

  // An operator can take any time between the proof and the stop.
  void ReportSynodsAvailability() {
    const absl::Status error = mirror_.progress().target_error;
    if (std::exchange(synod_available_, error.ok()) == error.ok()) return;
    say_(error.ok() ? "Synod commits again"
                    : absl::StrCat("Synod no longer commits (", error.message(),
                                   "). If ZooKeeper still runs, do not stop it: press Ctrl-C to go back"));
  }

  void KeepSessionsAlive() {
    mirror_.observer().KeepAlive(mirror_.image().sessions());
    kept_alive_zxid_ = mirror_.image().zxid();
    next_keep_alive_ = Now() + kKeepAliveInterval;
  }

  // What must hold from the first step to the last.
  absl::Status Check() {
    if (env_.interrupted()) return absl::CancelledError("interrupted");
    SYNOD_RETURN_IF_ERROR(mirror_status_);
    const mirror::MirrorProgress progress = mirror_.progress();
    // Once the proof is complete, the leader may step down or be stopped.
    if (progress.attachments != attachments_ || (!progress.attached && !last_commit_))
      return absl::AbortedError("the connection to ZooKeeper's leader was lost, which proves nothing");
    if (mirror_.observer().servers() != servers_) return absl::AbortedError("ZooKeeper was reconfigured");
    if (last_commit_ && mirror_.image().zxid() != *last_commit_) {
      return absl::AbortedError(absl::StrCat("ZooKeeper has committed zxid ", zkdata::ZxidText(mirror_.image().zxid()),
                                             " after its followers seemed frozen"));
    }
    return absl::OkStatus();
  }

  absl::Status PumpFor(absl::Duration time) {
    for (const absl::Duration end = Now() + time; Now() < end && Check().ok();) Pump(kCutoverSlice);
    return Check();
  }

  // At a terminal, a step that turns out not to be done is asked for again.
  absl::Status Step(CutoverStep step, const mirror::SourceServers& servers, absl::Status (Cutover::*verify)()) {
    for (int prompts = 1;; ++prompts) {
      SYNOD_RETURN_IF_ERROR(Check());
      begun_ = step;
      if (step == CutoverStep::kCutClients) KeepSessionsAlive();
      SYNOD_RETURN_IF_ERROR(steps_.Do(step, servers));
      absl::Status status = (this->*verify)();
      if (!absl::IsFailedPrecondition(status) || !mirror_status_.ok() || !steps_.by_hand()) return status;
      if (prompts == kMaxStepPrompts) return status;
      say_(absl::StrCat("That is not done yet; ", status.message()));
    }
  }

  absl::Status Prepare() {
    SYNOD_RETURN_IF_ERROR(run_.CatchUp());
    SYNOD_RETURN_IF_ERROR(run_.Flush());
    SYNOD_RETURN_IF_ERROR(mirror_.Verify());
    say_(absl::StrCat("Synod equals the mirrored state at zxid ", zkdata::ZxidText(mirror_.image().zxid())));
    SYNOD_RETURN_IF_ERROR(AwaitRoles());
    run_.ShowProgress(false);
    const zkdata::Image::Sessions& sessions = mirror_.image().sessions();
    const auto shortest = std::min_element(sessions.begin(), sessions.end(),
                                           [](const auto& a, const auto& b) { return a.second < b.second; });
    if (shortest != sessions.end()) {
      // After a refusal, the clients need the rest of their timeout to return to ZooKeeper.
      commit_limit_ = std::min(commit_limit_, std::max(absl::Milliseconds(shortest->second) / 3, kMinCommitLimit));
      say_(absl::StrCat("The shortest session timeout is ", absl::FormatDuration(absl::Milliseconds(shortest->second)),
                        "; a client that is cut off for longer can give its session up"));
    }
    SYNOD_RETURN_IF_ERROR(steps_.Do(CutoverStep::kPrepare, roles_.all));
    // What the source committed during the comparison is mirrored while the clients are still served.
    SYNOD_RETURN_IF_ERROR(Synchronize(false).status());
    finishing_ = true;
    mirror_.SetFinishing(true);
    return Flush();
  }

  // Servers that need not answer are given `patience` to do so.
  absl::StatusOr<mirror::SourceRoles> AskRoles(absl::Duration patience) {
    const absl::Duration start = Now();
    VotePoll poll(servers_, mirror_.observer().tls_context());
    while (!env_.interrupted()) {
      const mirror::Votes votes = poll.Await(kCutoverSlice);
      const absl::Duration waited = Now() - start;
      silence_ = std::clamp(3 * waited, kFollowerSilence, kSourceSettleLimit);
      auto roles = mirror::FindRoles(servers_, votes, epoch_, options_.assumed_stopped);
      const bool pending = std::any_of(votes.begin(), votes.end(), [](const zkobserver::Vote& vote) {
        return vote.state < zkobserver::Vote::State::kClosed;
      });
      const bool decided = roles.ok() ? waited >= patience : !absl::IsUnavailable(roles.status());
      if (decided || !pending || waited > env_.settings.timeout) return roles;
      Pump(absl::ZeroDuration());
    }
    return absl::CancelledError("interrupted");
  }

  // An election may just have ended.
  absl::Status AwaitRoles() {
    for (const absl::Duration deadline = Now() + kSourceSettleLimit;; run_.interrupts().WaitFor(kFollowerSilence)) {
      SYNOD_RETURN_IF_ERROR(mirror_status_);
      SYNOD_RETURN_IF_ERROR(run_.CatchUp());
      attachments_ = mirror_.progress().attachments;
      epoch_ = mirror_.progress().epoch;
      servers_ = mirror_.observer().servers();
      for (const SourceServer& server : servers_) {
        if (server.id >= 0 && server.election_port != 0) continue;
        return absl::FailedPreconditionError(absl::StrCat("the id or election port of ", ServerName(server),
                                                          " is not known; give zoo.cfg as --from-zookeeper"));
      }
      absl::StatusOr<mirror::SourceRoles> roles = AskRoles(kSourceSettleLimit);
      if (roles.ok()) roles_ = *roles;
      if (!absl::IsUnavailable(roles.status()) || Now() >= deadline) return roles.status();
    }
  }

  absl::Status CheckRolesAgain() {
    SYNOD_ASSIGN_OR_RETURN(const mirror::SourceRoles roles, AskRoles(absl::ZeroDuration()));
    return roles == roles_ ? absl::OkStatus() : absl::AbortedError("ZooKeeper's leader has changed");
  }

  // Returns the zxid of the PING after the answer. Check makes sure that it is of the same connection.
  absl::StatusOr<int64_t> Synchronize(bool await_ping) {
    const uint64_t request = mirror_.observer().RequestSync(await_ping);
    const absl::Duration deadline = Now() + env_.settings.timeout;
    for (absl::Duration settled = Now(); Now() < deadline;) {
      const int64_t proposed = mirror_.observer().leader_zxid();
      Pump(kCutoverSlice);
      SYNOD_RETURN_IF_ERROR(Check());
      if (const auto synced = mirror_.TakeSynced(); synced && synced->request == request) return synced->proposed_zxid;
      // With the followers frozen, an open proposal holds the answer back for ever.
      if (!await_ping || proposed <= mirror::HighestZxid(mirror_.image().zxid(), epoch_)) settled = Now();
      if (Now() - settled > kOpenProposalLimit)
        return mirror::CheckNothingOpen(proposed, mirror_.image().zxid(), epoch_);
    }
    return absl::AbortedError("ZooKeeper's leader has not answered the sync request within --timeout");
  }

  absl::Status Flush() { return FlushWithin(env_.settings.timeout); }

  absl::Status FlushWithin(absl::Duration limit) {
    for (const absl::Duration deadline = Now() + limit; mirror_status_.ok() && !mirror_.stored();) {
      if (Now() >= deadline) {
        const absl::Status error = mirror_.progress().target_error;
        return absl::UnavailableError(absl::StrCat("Synod has not committed the last changes within ",
                                                   absl::FormatDuration(absl::Trunc(limit, absl::Milliseconds(1))),
                                                   " (", error.ok() ? "no response" : error.message(), ")"));
      }
      mirror_status_ = mirror_.StepSending(kCutoverSlice);
    }
    return mirror_status_;
  }

  // Even if Synod has everything, it must commit one more batch: the steps so far may have hit its servers too.
  absl::Status ProveSynodCommits() {
    mirror_.SetFinishing(true);
    absl::Status status = FlushWithin(commit_limit_);
    if (!absl::IsUnavailable(status)) return status;
    return absl::UnavailableError(
        absl::StrCat(status.message(), ", so ZooKeeper was not stopped. Check `synod ensemble status`, and that ",
                     "cutting the clients off and freezing the followers leave Synod's coordinators and ports alone"));
  }

  // Lets the writes in flight commit, which they could not once the followers are frozen.
  absl::Status AwaitIdle() {
    SYNOD_RETURN_IF_ERROR(Synchronize(false).status());
    for (const absl::Duration deadline = Now() + kSourceSettleLimit; Now() < deadline;) {
      const int64_t before = mirror_.image().zxid();
      SYNOD_RETURN_IF_ERROR(PumpFor(kSourceIdleTime));
      SYNOD_RETURN_IF_ERROR(Synchronize(false).status());
      if (mirror_.image().zxid() != before) continue;
      KeepSessionsAlive();
      return absl::OkStatus();
    }
    return absl::FailedPreconditionError(
        "ZooKeeper goes on committing: a client still writes, or many containers or TTL znodes are being deleted");
  }

  // The polls stay open until Synod opens, so a follower that is only slow, or is thawed, still gives itself away.
  absl::Status AwaitSilence() {
    follower_votes_.emplace(roles_.other_voters, mirror_.observer().tls_context());
    follower_ports_.emplace(roles_.other_voters, &SourceServer::quorum_port);
    SYNOD_RETURN_IF_ERROR(PumpFor(silence_));
    return CheckFollowers();
  }

  absl::Status CheckFollowers() {
    SYNOD_RETURN_IF_ERROR(mirror::CheckNoneAnswers(roles_.other_voters, follower_votes_->Await(absl::ZeroDuration())));
    return mirror::CheckNoneLeads(roles_.other_voters, follower_ports_->Await(absl::ZeroDuration()));
  }

  // Synod commits everything now, while ZooKeeper is still there to go back to.
  absl::Status Prove() {
    SYNOD_ASSIGN_OR_RETURN(const int64_t proposed, Synchronize(true));
    SYNOD_RETURN_IF_ERROR(mirror::CheckNothingOpen(proposed, mirror_.image().zxid(), epoch_));
    last_commit_ = mirror_.image().zxid();
    if (mirror_.progress().digest_differs)
      return absl::DataLossError("ZooKeeper's last digest is not the mirror's; write a znode and try again");
    SYNOD_RETURN_IF_ERROR(ProveSynodCommits());
    SYNOD_RETURN_IF_ERROR(CheckStillFinal());
    SYNOD_RETURN_IF_ERROR(CheckNothingProposed());
    say_(absl::StrCat("Synod has ZooKeeper's last commit, zxid ", zkdata::ZxidText(*last_commit_)));
    return absl::OkStatus();
  }

  absl::Status CheckStillFinal() {
    Pump(absl::ZeroDuration());
    SYNOD_RETURN_IF_ERROR(Check());
    return CheckFollowers();
  }

  absl::Status CheckNothingProposed() {
    return mirror::CheckNothingOpen(mirror_.observer().leader_zxid(), *last_commit_, epoch_);
  }

  absl::Status CheckStopped() const {
    return mirror::CheckStopped(servers_, VotePoll(servers_, &SourceServer::election_port).Await(silence_));
  }

  // A killed process needs a moment to close its ports. A running one also closes idle connections, so a port that
  // has accepted one is tried again.
  absl::Status AwaitStop() {
    {
      const absl::Duration deadline = Now() + kSourceSettleLimit;
      VotePoll ports(servers_, &SourceServer::election_port);
      ports.Await(silence_);
      while (!mirror::CheckStopped(servers_, ports.Await(absl::ZeroDuration())).ok() && Now() < deadline)
        SYNOD_RETURN_IF_ERROR(PumpFor(kCutoverSlice));
    }
    return CheckStopped();
  }

  // Reads what the leader sent before it died. Its connection never closes if its host was switched off.
  absl::Status CheckAfterStop() {
    for (const absl::Duration end = Now() + silence_; mirror_.progress().attached && Now() < end;) Pump(kCutoverSlice);
    SYNOD_RETURN_IF_ERROR(CheckStillFinal());
    // A refusal now means an outage, so what does not weaken the proof must not cause one.
    if (!CheckNothingProposed().ok()) {
      say_(absl::StrCat("The leader's proposals after zxid ", zkdata::ZxidText(*last_commit_),
                        " are dropped; they came after the freeze, so none was committed"));
    }
    absl::Status status;
    while (absl::IsUnavailable(status = Flush()) && mirror_status_.ok() && !env_.interrupted())
      say_("Synod is unavailable; trying again");
    return status;
  }

  int Abandon(const absl::Status& why) {
    follower_votes_.reset();
    follower_ports_.reset();
    std::string outcome =
        "Synod stays closed. Run `synod migrate --finish` again, or `synod migrate` to go on mirroring";
    if (begun_ == CutoverStep::kStopServers && CheckStopped().ok()) {
      outcome = absl::StrCat("ZooKeeper is stopped and Synod is closed. Go on with ", kFromFilesAdvice,
                             ", or go back: start ZooKeeper and let the clients reach it");
    } else if (begun_) {
      say_(absl::StrCat("Abandoning the cut-over: ", why.message()));
      absl::Status undone;
      if (begun_ >= CutoverStep::kFreezeFollowers) undone = steps_.Do(CutoverStep::kThawFollowers, roles_.followers);
      undone.Update(steps_.Do(CutoverStep::kRestoreClients, roles_.all));
      if (!undone.ok()) absl::StrAppend(&outcome, ". CLIENTS MAY STILL BE CUT OFF: ", undone.message());
      if (begun_ == CutoverStep::kStopServers) outcome += ". First start the ZooKeeper servers that were stopped";
    } else if (mirror_.progress().attachments == 0 && absl::IsUnavailable(why)) {
      outcome = absl::StrCat("If ZooKeeper is already stopped, use ", kFromFilesAdvice);
    }
    if (finishing_) {
      mirror_.SetFinishing(false);
      Flush().IgnoreError();  // the next takeover ends the phase too
    }
    run_.ShowProgress(false);
    if (env_.interrupted()) return env_.Interrupted(outcome);
    const std::string message = absl::StrCat(why.message(), ". ", outcome);
    return begun_ ? env_.Refuse(message) : env_.Fail(absl::Status(why.code(), message));
  }

  Environment& env_;
  MigrateRun& run_;
  mirror::Mirror& mirror_;
  const FinishOptions& options_;
  const CutoverSteps::Say say_;
  CutoverSteps steps_;
  const SystemClock clock_{};

  absl::Status mirror_status_;
  bool finishing_ = false;
  bool synod_available_ = true;  // as the operator was last told
  absl::Duration commit_limit_ = env_.settings.timeout;
  std::optional<CutoverStep> begun_;  // the latest step that may have had an effect
  int64_t kept_alive_zxid_ = -1;
  absl::Duration next_keep_alive_;

  // The connection that the proof is about.
  uint64_t attachments_ = 0;
  int64_t epoch_ = 0;
  mirror::SourceServers servers_;
  mirror::SourceRoles roles_;
  absl::Duration silence_ = kFollowerSilence;  // several times what the servers needed to answer
  std::optional<VotePoll> follower_votes_, follower_ports_;
  std::optional<int64_t> last_commit_;  // once it is proven
};

}  // namespace

int RunFinish(Environment& env, MigrateRun& run, const FinishOptions& options) {
  return Cutover(&env, &run, &options).Run();
}

int OpenSynod(Environment& env, const std::function<absl::Status()>& finish, int64_t zxid, CutoverSteps& steps,
              const mirror::SourceServers& servers, const CutoverSteps::Say& say) {
  absl::Status status;
  while (absl::IsUnavailable(status = finish())) say(absl::StrCat(status.message(), "; trying again"));
  if (!status.ok()) {
    env.Refuse(absl::StrCat(status.message(), ". Synod may have opened: do not start ZooKeeper unless `synod migrate ",
                            "--status` shows that it has not. In that case, go on with ", kFromFilesAdvice));
    return kExitUnknown;
  }
  say(absl::StrCat("Synod is open and continues after zxid ", zkdata::ZxidText(zxid),
                   ". Never start ZooKeeper on its old data again"));
  status = steps.Do(CutoverStep::kAdmitClients, servers);
  if (status.ok()) return kExitOk;
  env.Refuse(absl::StrCat(status.message(), ". Synod is open; let the clients reach it before their sessions expire"));
  return kExitUnknown;
}

}  // namespace synod::cli
