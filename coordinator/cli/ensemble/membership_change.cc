#include "coordinator/cli/ensemble/membership_change.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/waiting.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kMembershipPoll = absl::Milliseconds(100);
// The server answers once the new voters have caught up, and itself gives up a change that makes no progress.
constexpr absl::Duration kReconfigureTimeout = absl::Hours(24);

const v1::MemberInfo* MemberWithId(const v1::MembersReply& view, uint32_t id) {
  const auto found = std::find_if(view.members().begin(), view.members().end(),
                                  [id](const v1::MemberInfo& member) { return member.server_id() == id; });
  return found == view.members().end() ? nullptr : &*found;
}

std::string RoleOfLine(const roster::ServerLine& line) { return line.observer ? "observer" : "voter"; }

bool IsUnanswered(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsCancelled(status);
}

class MembershipCommand {
 public:
  MembershipCommand(Environment& env, const MembershipChange& change, client::EnsembleClient& ensemble)
      : env_(env), change_(change), ensemble_(ensemble) {}

  int Execute() {
    absl::Status status = Commit();
    const bool committed = status.ok();
    if (committed) status = AwaitRoles();
    progress_.reset();
    if (committed && status.ok()) return Report();
    if (interrupts_.interrupted()) {
      return env_.Interrupted(absl::StrCat("a change that was sent continues; run the command again to wait for it",
                                           behind_.empty() ? "" : ". " + HowToUndo()));
    }
    if (committed || !outcome_unknown_ || !IsUnanswered(status)) return env_.Fail(status);
    env_.Fail(absl::UnavailableError(
        absl::StrCat(status.message(), ". The change may have been made; run the command again")));
    return kExitUnknown;
  }

 private:
  absl::Status Commit() {
    const absl::Duration start = client::MonotonicNow();
    absl::Duration last_answer = start;
    for (bool told = false;;) {
      const bool was_unknown = outcome_unknown_;
      absl::Status status = TryEachServer();
      const absl::Duration now = client::MonotonicNow();
      if (absl::IsAborted(status)) {
        if (now - start > change_.patience) return status;
        if (!std::exchange(told, true)) Tell("waiting for another membership change to end");
        last_answer = now;
      } else {
        if (outcome_unknown_ && !was_unknown) last_answer = now;
        if (!IsUnanswered(status) || now - last_answer > env_.settings.timeout) return status;
      }
      if (!interrupts_.WaitFor(kMembershipPoll)) return status;
    }
  }

  // Each server has its own token, and in a rolling upgrade its own version, so a refusal of those is not final.
  absl::Status TryEachServer() {
    absl::Status refusal;
    std::vector<std::string> unanswered;
    for (size_t server = 0; server < ensemble_.addresses().size() && !interrupts_.interrupted(); ++server) {
      absl::Status status = TryServer(server);
      const std::string& address = ensemble_.addresses()[server];
      if (IsUnanswered(status)) {
        unanswered.push_back(absl::StrCat(address, " (", status.message(), ")"));
      } else if (absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status) || absl::IsUnimplemented(status)) {
        refusal = absl::Status(status.code(), absl::StrCat(address, ": ", status.message()));
      } else {
        return status;
      }
    }
    if (!refusal.ok() && (!outcome_unknown_ || unanswered.empty())) return refusal;
    return absl::UnavailableError("no coordinator with a quorum answered; coordinators tried: " +
                                  absl::StrJoin(unanswered, ", "));
  }

  absl::Status TryServer(size_t server) {
    SYNOD_ASSIGN_OR_RETURN(const v1::MembersReply view, ensemble_.CurrentMembers(server));
    if (!view.has_membership())
      return absl::UnimplementedError("this version cannot change the membership; upgrade every coordinator first");
    const v1::MembershipInfo& membership = view.membership();
    if (membership.changing() && !membership.stalled()) {
      ShowProgress(Look());
      return absl::AbortedError("another membership change is in progress; see `synod ensemble members`");
    }
    SYNOD_ASSIGN_OR_RETURN(const roster::Roster current, roster::ParseRoster(membership.lines()));
    v1::ReconfigureRequest request;
    if (current.empty()) {
      // The server knows why it has no server lines.
      SYNOD_RETURN_IF_ERROR(Send(server, request));
      return absl::AbortedError("the ensemble is starting");
    }
    earlier_lines_.insert(current.begin(), current.end());
    roster_ = current;
    version_ = membership.version();
    SYNOD_RETURN_IF_ERROR(change_.edit(&roster_));
    if (roster_ == current && !membership.changing()) return absl::OkStatus();
    for (const auto& [id, line] : roster_) request.add_members(roster::MembershipLine(id, line));
    // An empty list of members would mean no change.
    for (const auto& [id, line] : current) {
      if (roster_.empty()) request.add_leaving(id);
    }
    request.set_from_version(version_);
    return Send(server, request);
  }

  absl::Status Send(size_t server, const v1::ReconfigureRequest& request) {
    auto promise = std::make_shared<std::promise<absl::StatusOr<v1::ReconfigureReply>>>();
    auto future = promise->get_future();
    ensemble_.Reconfigure(server, request, kReconfigureTimeout,
                          [promise](absl::StatusOr<v1::ReconfigureReply> r) { promise->set_value(std::move(r)); });
    while (future.wait_for(absl::ToChronoMilliseconds(2 * kMembershipPoll)) != std::future_status::ready) {
      if (interrupts_.interrupted()) return absl::CancelledError("interrupted");
      ShowProgress(Look());
    }
    const absl::StatusOr<v1::ReconfigureReply> reply = future.get();
    outcome_unknown_ = outcome_unknown_ || IsUnanswered(reply.status());
    SYNOD_RETURN_IF_ERROR(reply.status());
    changed_ = true;
    version_ = reply->version();
    SYNOD_ASSIGN_OR_RETURN(roster_, roster::ParseRoster(reply->lines()));
    return absl::OkStatus();
  }

  absl::Status AwaitRoles() {
    std::map<uint32_t, uint64_t> best_match;
    // Its text changes only with progress, which restarts the time limit.
    const auto look = [&](const Interrupts&) -> std::string {
      behind_ = Look();
      if (!change_.wait_for_roles || (view_.membership().version() >= version_ && behind_.empty())) return "";
      ShowProgress(behind_);
      for (const v1::MemberInfo& member : behind_)
        best_match[member.server_id()] = std::max(best_match[member.server_id()], member.match_index());
      return "entries copied: " + absl::StrJoin(best_match, ", ", absl::PairFormatter("="));
    };
    const auto stalled = [&](const std::string&) {
      const std::string after = " after " + absl::FormatDuration(change_.patience) + " without progress; ";
      return absl::FailedPreconditionError(
          "the change is committed, but " +
          (behind_.empty()
               ? "no coordinator confirms it" + after + "see `synod ensemble members`"
               : absl::StrCat("coordinator ", behind_[0].server_id(), " is still ", behind_[0].state(), after,
                              "check its log, and correct a wrong address with `synod ensemble set-address`. ",
                              HowToUndo())));
    };
    Wait wait = {.limit = change_.patience, .overdue = stalled, .longest_pause = kMembershipPoll};
    wait.first_told = absl::InfiniteDuration();  // ShowProgress tells it
    wait.limit_is_for_each_obstacle = true;
    return WaitUntilClear(env_, wait, look);
  }

  // A replaced server comes back first, so that the ensemble does not get smaller still.
  std::string HowToUndo() const {
    std::string text;
    std::vector<std::string> commands;
    for (const uint32_t id : change_.subjects) {
      if (roster_.contains(id)) continue;
      absl::StrAppend(&text, "Coordinator ", id, " was removed and no longer votes. ");
      const auto line = earlier_lines_.find(id);
      commands.push_back(line == earlier_lines_.end()
                             ? absl::StrCat("add ", id, " ADDRESS")
                             : absl::StrCat("add '", roster::MembershipLine(id, line->second), "'"));
    }
    commands.push_back(change_.undo_verb);
    for (const v1::MemberInfo& member : behind_) absl::StrAppend(&commands.back(), " ", member.server_id());
    return absl::StrCat(text, "To undo the change, run `synod ensemble ",
                        absl::StrJoin(commands, "` and then `synod ensemble "), "`");
  }

  // Refreshes view_, and returns the subjects that are listed but not yet in their role.
  std::vector<v1::MemberInfo> Look() {
    const auto answers = ensemble_.MembersOfAll();
    if (const v1::MembersReply* best = BestMembersReply(answers)) view_ = *best;
    without_ensemble_id_.clear();
    for (size_t i = 0; i < answers.size(); ++i) {
      if (answers[i].ok() && answers[i]->ensemble_id_missing())
        without_ensemble_id_.push_back(ensemble_.addresses()[i]);
    }
    std::vector<v1::MemberInfo> behind;
    for (const uint32_t id : change_.subjects) {
      const v1::MemberInfo* member = MemberWithId(view_, id);
      if (member == nullptr || !roster_.contains(id) || member->state() == RoleOfLine(roster_.at(id))) continue;
      behind.push_back(*member);
    }
    return behind;
  }

  void ShowProgress(const std::vector<v1::MemberInfo>& behind) {
    for (const v1::MemberInfo& member : behind) {
      if (std::exchange(told_states_[member.server_id()], member.state()) == member.state()) continue;
      const std::string server = absl::StrCat("coordinator ", member.server_id());
      if (member.state() == "pending")
        Tell(absl::StrCat("waiting for ", server, " at ", member.address(), "; start it if it is not running"));
      if (member.state() == "catching up") Tell(server + " is catching up");
    }
    const auto slowest = std::min_element(
        behind.begin(), behind.end(), [](const auto& a, const auto& b) { return a.match_index() < b.match_index(); });
    // Only the leader knows how far a server is.
    if (slowest == behind.end() || !view_.from_leader()) return;
    if (!progress_) progress_.emplace(env_.ProgressStream(), "log entries copied", view_.last_index());
    progress_->Set(slowest->match_index());
  }

  void Tell(const std::string& text) {
    if (progress_) progress_->Wipe();
    env_.Notice(text);
  }

  std::string StateOf(uint32_t id) const {
    if (!roster_.contains(id)) return "removed";
    const v1::MemberInfo* member = MemberWithId(view_, id);
    return member == nullptr ? "pending" : member->state();
  }

  std::vector<std::string> Warnings() const {
    std::vector<std::string> warnings;
    if (!changed_) return warnings;
    if (const size_t voters = roster::CountVoters(roster_); voters % 2 == 0)
      warnings.push_back(absl::StrCat(voters, " voters tolerate no more failures than ", voters - 1));
    for (const auto& [id, line] : roster_) {
      if (line.host != "0.0.0.0" && line.host != "[::]") continue;
      warnings.push_back(absl::StrCat("server ", id, " is listed at ", line.host,
                                      ", which others cannot dial; correct it with `synod ensemble set-address`"));
    }
    if (!without_ensemble_id_.empty()) {
      warnings.push_back(absl::StrCat("the configuration of ", absl::StrJoin(without_ensemble_id_, ", "),
                                      " has no ensembleId, so a lost disk could form a second ensemble; add the "
                                      "ensembleId that `synod ensemble status` shows"));
    }
    return warnings;
  }

  int Report() {
    const bool changed = changed_ || outcome_unknown_;
    if (env_.settings.json) {
      JsonValue servers = JsonValue::array();
      for (const auto& [id, line] : roster_) {
        servers.push_back({{"id", id},
                           {"role", RoleOfLine(line)},
                           {"state", StateOf(id)},
                           {"line", roster::MembershipLine(id, line)}});
      }
      env_.io.out << JsonText(
                         {{"changed", changed}, {"version", version_}, {"servers", servers}, {"warnings", Warnings()}})
                  << std::endl;
      return kExitOk;
    }
    for (const uint32_t id : change_.subjects) {
      const std::string state = StateOf(id);
      const std::string words = state == "voter"      ? "a voter"
                                : state == "observer" ? "an observer"
                                : state != "removed"  ? state
                                : changed             ? "removed and can be stopped"
                                                      : "not a member";
      env_.io.out << "Server " << id << " is " << env_.Shown(words) << ".\n";
    }
    env_.io.out << (changed ? "The membership is now:\n" : "Nothing changed. The membership is:\n")
                << env_.Shown(roster::FormatRoster(roster_), "\n") << std::endl;
    for (const std::string& warning : Warnings()) env_.Notice("warning: " + warning);
    return kExitOk;
  }

  Environment& env_;
  const MembershipChange& change_;
  client::EnsembleClient& ensemble_;
  Interrupts interrupts_;
  roster::Roster roster_;               // the wanted one; the committed one once Commit has succeeded
  roster::Roster earlier_lines_;        // of every server, as first seen
  std::vector<v1::MemberInfo> behind_;  // the subjects that AwaitRoles waits for
  int64_t version_ = 0;
  bool changed_ = false;
  bool outcome_unknown_ = false;  // a request was sent and not answered
  v1::MembersReply view_;
  std::vector<std::string> without_ensemble_id_;
  std::map<uint32_t, std::string> told_states_;
  std::optional<Progress> progress_;
};

}  // namespace

const v1::MembersReply* BestMembersReply(const std::vector<absl::StatusOr<v1::MembersReply>>& answers) {
  const auto rank = [](const v1::MembersReply& reply) {
    // Older servers do not set from_leader.
    const bool leads = std::any_of(reply.members().begin(), reply.members().end(),
                                   [](const v1::MemberInfo& member) { return member.active(); });
    return std::tuple(reply.membership().version(), leads, reply.last_index());
  };
  const v1::MembersReply* best = nullptr;
  for (const auto& answer : answers) {
    if (answer.ok() && (best == nullptr || rank(*answer) > rank(*best))) best = &*answer;
  }
  return best;
}

std::vector<std::string> MemberAddresses(Environment& env, bool all_wanted) {
  std::vector<std::string> addresses = env.Addresses();
  if (env.settings.servers != kDefaultServers) return addresses;
  std::vector<client::Credential> credentials;
  if (!env.FillCredentials(&credentials)) return {};
  const auto answers =
      client::EnsembleClient(addresses, std::min(env.settings.timeout, absl::Seconds(3)), credentials, env.tls())
          .MembersOfAll();
  const v1::MembersReply* const view = BestMembersReply(answers);
  const auto is_local = [](const v1::MemberInfo& member) { return member.address().starts_with("127.0.0.1:"); };
  if (view == nullptr || std::ranges::count_if(view->members(), is_local) > 1) return addresses;
  std::vector<std::string> answering;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (answers[i].ok()) answering.push_back(addresses[i]);
  }
  if (all_wanted && std::cmp_less(answering.size(), view->members_size())) {
    env.Notice(absl::StrCat("this asks ", answering.size(), " of the ", view->members_size(),
                            " members; to include the others, list them all in --servers"));
  }
  return answering;
}

int ChangeMembership(Environment& env, const MembershipChange& change) {
  const std::vector<std::string> addresses = env.Addresses();
  std::vector<client::Credential> credentials;
  if (addresses.empty() || !env.FillCredentials(&credentials)) return kExitUsage;
  client::EnsembleClient ensemble(addresses, std::min(env.settings.timeout, absl::Seconds(3)), credentials, env.tls());
  if (const absl::Status one = CheckOneEnsemble(addresses, ensemble.StatusOfAll()); !one.ok()) return env.Fail(one);
  return MembershipCommand(env, change, ensemble).Execute();
}

}  // namespace synod::cli
