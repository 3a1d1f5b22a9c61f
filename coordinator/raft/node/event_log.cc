#include "coordinator/raft/node/event_log.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"

namespace synod::node {
namespace {

constexpr absl::Duration kFirstRepeatInterval = absl::Seconds(1);
constexpr absl::Duration kLongestRepeatInterval = absl::Minutes(10);
// An event that has not occurred for this long is news again.
constexpr absl::Duration kRepeatForgottenAfter = absl::Minutes(1);
constexpr size_t kRepeatKeysMax = 256;

struct EventLine {
  EventLog::Level level = EventLog::Level::kInfo;
  std::string text;
  // Set if the event can repeat without a new term: the term, the peer and a detail that make two events the same.
  std::optional<std::tuple<Term, ServerId, int>> repeats_as;
  bool no_leader = false;  // the line tells the reader that this server has no leader
};

std::string NameServer(ServerId server) { return absl::StrCat("server ", ServerNumber(server)); }

std::string NameServers(const std::vector<ServerId>& servers) {
  const auto number = [](std::string* out, ServerId server) { absl::StrAppend(out, ServerNumber(server)); };
  return absl::StrCat(servers.size() == 1 ? "server " : "servers ", absl::StrJoin(servers, ", ", number));
}

std::string NamePosition(const consensus::LogEnd& end) {
  return absl::StrFormat("index %d of term %d", end.index.value(), end.term.value());
}

std::string NameMember(const consensus::Member& member) {
  return absl::StrFormat("%s %d (storage %016x, %s)",
                         member.role == consensus::MemberRole::kVoter ? "voter" : "observer",
                         ServerNumber(member.identity.server), member.identity.storage.value(), member.address);
}

std::string NameTally(const consensus::Tally& tally) {
  std::string text = absl::StrCat("granted by ", NameServers(tally.granted));
  if (!tally.refused.empty()) absl::StrAppend(&text, "; refused by ", NameServers(tally.refused));
  if (!tally.silent.empty()) absl::StrAppend(&text, "; no answer from ", NameServers(tally.silent));
  return text;
}

// `term` is the one in which the server campaigns.
std::string NameCause(const consensus::ElectionCause& cause, Term term) {
  using Kind = consensus::ElectionCause::Kind;
  const std::string leader = NameServer(cause.last_leader);
  switch (cause.kind) {
    case Kind::kStartup:
      return "no contact with a leader since startup";
    case Kind::kLeaderSilent:
      return absl::StrCat("the leader, ", leader, ", sent nothing within the election timeout");
    case Kind::kLeaderDisconnected:
      return absl::StrCat("the connection to the leader, ", leader, ", was lost");
    case Kind::kSteppedDown:
      return "this server stepped down as leader";
    case Kind::kTransfer:
      return absl::StrCat(leader, " is transferring leadership to this server");
    case Kind::kNoLeaderInTerm:
      break;
  }
  return absl::StrCat("no contact with a leader in term ", term.value() - 1,
                      cause.last_leader == ServerId(0) ? "" : absl::StrCat(" (the last leader was ", leader, ")"));
}

std::string NameRefusal(const consensus::VoteDecided& vote) {
  using Decision = consensus::VoteDecision;
  switch (vote.decision) {
    case Decision::kStaleTerm:
      return absl::StrCat("its term is stale, this server is already in term ", vote.own_term.value());
    case Decision::kLeaderActive:
      return absl::StrCat(NameServer(vote.leader), " is still the active leader of term ", vote.own_term.value());
    case Decision::kAlreadyVoted:
      return absl::StrCat("this server already voted for ", NameServer(vote.voted_for), " in that term",
                          vote.voted_for == vote.candidate ? " (before a restart, or for its other storage)" : "");
    case Decision::kLogBehind:
      return absl::StrCat("its log ends at ", NamePosition(vote.candidate_log_end), ", behind this server's at ",
                          NamePosition(vote.own_log_end));
    case Decision::kOwnPreVoteFirst:
      return "this server is in a pre-vote with an equal log and has the lower id";
    case Decision::kGranted:
      break;
  }
  return "";
}

std::string NameReason(const consensus::SteppedDown& event) {
  using Reason = consensus::SteppedDown::Reason;
  switch (event.reason) {
    case Reason::kHigherTerm:
      return absl::StrCat(NameServer(event.peer), " is in the higher term ", event.new_term.value());
    case Reason::kTransferred:
      return absl::StrCat("leadership is being transferred to ", NameServer(event.peer), ", which campaigns in term ",
                          event.new_term.value());
    case Reason::kQuorumLost:
      return absl::StrCat("quorum lost, no answer from ", NameServers(event.silent), " within the election timeout");
    case Reason::kRemoved:
      return "this server was removed from the ensemble";
    case Reason::kDiskStalled:
      return "the log sync is stalled";
    case Reason::kLogDamaged:
      return "an entry of this server's log is damaged";
    case Reason::kTermReused:
      return absl::StrCat(NameServer(event.peer),
                          " has committed entries that this server lacks, probably because a server was started from "
                          "an old copy of its data");
    case Reason::kSnapshotInstalled:
      break;
  }
  return "a newer snapshot from a peer was installed";
}

EventLine DescribeEvent(const consensus::LeaderLost& event) {
  return {.text = absl::StrFormat(
              "lost the leader of term %d, %s: %s", event.term.value(), NameServer(event.leader),
              event.disconnected ? "the connection closed" : "no heartbeat within the election timeout"),
          .repeats_as = std::tuple(event.term, event.leader, event.disconnected ? 1 : 0),
          .no_leader = true};
}

EventLine DescribeEvent(const consensus::PreVoteStarted& event) {
  return {.text = absl::StrFormat("starting a pre-vote for term %d: %s; the log ends at %s", event.term.value(),
                                  NameCause(event.cause, event.term), NamePosition(event.log_end)),
          .repeats_as = std::tuple(event.term, event.cause.last_leader, static_cast<int>(event.cause.kind)),
          .no_leader = true};
}

EventLine DescribeEvent(const consensus::PreVoteFailed& event) {
  return {.text = absl::StrFormat("the pre-vote for term %d has no majority yet: %s", event.term.value(),
                                  NameTally(event.tally)),
          .repeats_as = std::tuple(event.term, ServerId(0), static_cast<int>(event.tally.granted.size())),
          .no_leader = true};
}

EventLine DescribeEvent(const consensus::ElectionStarted& event) {
  std::string text = absl::StrFormat("starting an election for term %d: %s; the log ends at %s", event.term.value(),
                                     NameCause(event.cause, event.term), NamePosition(event.log_end));
  if (!event.pre_votes.empty()) absl::StrAppend(&text, "; pre-vote granted by ", NameServers(event.pre_votes));
  return {.text = std::move(text)};
}

EventLine DescribeEvent(const consensus::ElectionEnded& event) {
  using Result = consensus::ElectionEnded::Result;
  const char* const result = event.result == Result::kWon    ? "won"
                             : event.result == Result::kLost ? "lost"
                                                             : "timed out in";
  return {.text =
              absl::StrFormat("%s the election for term %d: %s", result, event.term.value(), NameTally(event.tally))};
}

EventLine DescribeEvent(const consensus::VoteDecided& event) {
  const bool granted = event.decision == consensus::VoteDecision::kGranted;
  std::string text =
      absl::StrFormat("%s a %s to %s for term %d", granted ? "granted" : "refused",
                      event.pre_vote ? "pre-vote" : "vote", NameServer(event.candidate), event.term.value());
  if (!granted) absl::StrAppend(&text, ": ", NameRefusal(event));
  const int detail = 2 * static_cast<int>(event.decision) + (event.pre_vote ? 1 : 0);
  return {.text = std::move(text), .repeats_as = std::tuple(event.term, event.candidate, detail)};
}

EventLine DescribeEvent(const consensus::VoteIgnored& event) {
  return {.text = absl::StrFormat("ignored the vote of %s: its storage %016x is not a voter in the configuration",
                                  NameServer(event.sender.server), event.sender.storage.value()),
          .repeats_as = std::tuple(event.term, event.sender.server, 0)};
}

EventLine DescribeEvent(const consensus::SteppedDown& event) {
  using Reason = consensus::SteppedDown::Reason;
  const bool trouble = event.reason == Reason::kQuorumLost || event.reason == Reason::kDiskStalled ||
                       event.reason == Reason::kLogDamaged;
  return {.level = trouble ? EventLog::Level::kWarn : EventLog::Level::kInfo,
          .text = absl::StrFormat("stepping down as %s in term %d: %s", event.was_leader ? "leader" : "candidate",
                                  event.term.value(), NameReason(event))};
}

EventLine DescribeEvent(const consensus::TransferStarted& event) {
  return {.text = absl::StrCat("transferring leadership to ", NameServer(event.target),
                               event.disk_stalled ? ": the log sync is stalled" : "")};
}

EventLine DescribeEvent(const consensus::TransferTimedOut& event) {
  return {.level = EventLog::Level::kWarn,
          .text = absl::StrCat("the leadership transfer to ", NameServer(event.target), " timed out")};
}

EventLine DescribeEvent(const consensus::LogTruncated& event) {
  return {.text = absl::StrFormat("truncated the log: the uncommitted entries %d to %d conflict with the leader, %s",
                                  event.first.value(), event.last.value(), NameServer(event.leader))};
}

// Appends to `changes` the members of `these` that `those` does not have.
void ListDifference(const char* verb, const consensus::Configuration& these, const consensus::Configuration& those,
                    std::vector<std::string>* changes) {
  for (const consensus::Member& member : these.members) {
    const consensus::Member* other = those.Find(member.identity.server);
    if (other == nullptr || *other != member) changes->push_back(absl::StrCat(verb, NameMember(member)));
  }
}

void WriteToProcessLog(EventLog::Level level, const std::string& text) {
  switch (level) {
    case EventLog::Level::kDebug:
      return SLOG_DEBUG("{}", text);
    case EventLog::Level::kInfo:
      return SLOG_INFO("{}", text);
    case EventLog::Level::kWarn:
      return SLOG_WARN("{}", text);
  }
}

}  // namespace

EventLog::EventLog() : sink_(WriteToProcessLog) {}

EventLog::EventLog(Sink sink) : sink_(std::move(sink)) {}

void EventLog::OnFormation(const FormationDecision& decision) {
  const uint64_t id = decision.ensemble.value();
  switch (decision.kind) {
    case FormationDecision::Kind::kWait:
      if (decision.reason == waiting_for_) return;
      waiting_for_ = decision.reason;
      return sink_(Level::kInfo, absl::StrCat("waiting to form or join an ensemble: ", waiting_for_));
    case FormationDecision::Kind::kForm:
      return sink_(Level::kInfo,
                   absl::StrFormat("forming ensemble %016x of %d voters", id, decision.configuration.VoterCount()));
    case FormationDecision::Kind::kMember:
      return sink_(Level::kInfo, absl::StrFormat("joining ensemble %016x, which lists this server as a member", id));
    case FormationDecision::Kind::kGuest:
      return sink_(Level::kInfo, absl::StrFormat("joining ensemble %016x with an empty data directory; this server "
                                                 "becomes a member once it has caught up",
                                                 id));
  }
}

void EventLog::OnEvent(const consensus::Event& event, absl::Duration now) {
  EventLine line = std::visit([](const auto& kind) { return DescribeEvent(kind); }, event);
  if (line.repeats_as) {
    const auto& [term, peer, detail] = *line.repeats_as;
    const std::optional<uint64_t> suppressed = Admit({event.index(), term, peer, detail}, now);
    if (!suppressed) return sink_(Level::kDebug, line.text);
    if (*suppressed > 0) absl::StrAppend(&line.text, " (", *suppressed, " similar messages were suppressed)");
  }
  if (line.no_leader) announced_.reset();
  sink_(line.level, line.text);
}

std::optional<uint64_t> EventLog::Admit(const RepeatKey& key, absl::Duration now) {
  if (repeats_.size() >= kRepeatKeysMax && !repeats_.contains(key)) repeats_.clear();
  const auto [it, added] = repeats_.try_emplace(key);
  Repeat& repeat = it->second;
  const absl::Duration last_seen = std::exchange(repeat.last_seen, now);
  if (added || now - last_seen >= kRepeatForgottenAfter) {
    repeat.interval = kFirstRepeatInterval;
  } else if (now < repeat.quiet_until) {
    ++repeat.suppressed;
    return std::nullopt;
  } else {
    repeat.interval = std::min(2 * repeat.interval, kLongestRepeatInterval);
  }
  repeat.quiet_until = now + repeat.interval;
  return std::exchange(repeat.suppressed, 0);
}

void EventLog::OnConfiguration(const consensus::Configuration& configuration) {
  if (configuration_ == configuration) return;
  std::vector<std::string> changes;
  if (configuration_) {
    ListDifference("removed ", *configuration_, configuration, &changes);
    ListDifference("added ", configuration, *configuration_, &changes);
    sink_(Level::kInfo, absl::StrCat("membership changed: ", absl::StrJoin(changes, ", "), "; the number of voters is ",
                                     configuration.VoterCount()));
  } else {
    ListDifference("", configuration, {}, &changes);
    sink_(Level::kInfo, absl::StrCat("members of the ensemble: ", absl::StrJoin(changes, ", ")));
  }
  configuration_ = configuration;
}

// The events explain every change to a role without a leader.
void EventLog::OnRoleChange(const consensus::RoleChange& change) {
  if (change.leader == ServerId(0) || announced_ == change) return;
  announced_ = change;
  if (change.role == consensus::Role::kLeader) {
    return sink_(Level::kInfo, absl::StrCat("leading in term ", change.term.value()));
  }
  sink_(Level::kInfo, absl::StrCat("following ", NameServer(change.leader), " in term ", change.term.value(),
                                   change.role == consensus::Role::kLearner ? " without a vote" : ""));
}

std::string LogPrefix(ServerId self, const consensus::RoleChange& role) {
  const char* letter = "C";
  if (role.role == consensus::Role::kLeader) letter = "L";
  if (role.role == consensus::Role::kFollower) letter = "F";
  if (role.role == consensus::Role::kLearner) letter = "O";
  return absl::StrCat(ServerNumber(self), letter, " t", role.term.value());
}

}  // namespace synod::node
