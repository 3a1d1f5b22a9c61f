#include "coordinator/raft/node/history_check.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "coordinator/base/crc32c.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/consensus/quorum.h"

namespace synod::node {
namespace {

using interfaces::HistoryMark;

constexpr absl::Duration kHistoryReportInterval = absl::Milliseconds(100);

HistoryMark MarkOf(const consensus::Entry& entry) {
  HistoryMark mark{entry.index, entry.term, std::nullopt};
  if (entry.payload != nullptr) mark.checksum = Crc32c(*entry.payload);
  return mark;
}

HistoryMark MarkOf(consensus::LogEnd end) { return {end.index, end.term, std::nullopt}; }

auto FirstMarkFrom(auto& marks, LogIndex index) {
  return std::partition_point(marks.begin(), marks.end(), [index](const HistoryMark& m) { return m.index < index; });
}

}  // namespace

HistoryCheck::HistoryCheck(const consensus::Identity& self, std::string_view stored, interfaces::LogStorage* log,
                           interfaces::Transport* transport)
    : self_(self), log_(log), transport_(transport) {
  if (auto report = interfaces::HistoryReport::Decode(stored); report.ok()) marks_ = std::move(report->marks);
  if (!marks_.empty()) NoteCommitted(marks_.back().index, marks_.back().term);
}

// ---- this server's history ----

void HistoryCheck::Mark(const HistoryMark& mark) {
  if (mark.index == LogIndex(0)) return;
  const auto at = FirstMarkFrom(marks_, mark.index);
  if (at == marks_.end() || at->index != mark.index) {
    marks_.insert(at, mark);
    if (marks_.size() > kMarksMax) marks_.erase(marks_.begin());
    unsaved_ = true;
  } else if (!at->checksum && mark.checksum) {
    *at = mark;
    unsaved_ = true;
  }
}

void HistoryCheck::NoteCommitted(LogIndex index, Term term) {
  if (index > committed_.index) committed_ = {index, term, std::nullopt};
}

void HistoryCheck::OnSnapshotLoaded(consensus::LogEnd end, ServerId sender) {
  applied_ = {};
  applied_.term = end.term;
  applied_.index = end.index;
  awaits_commands_ = true;
  NoteCommitted(end.index, end.term);
  if (!peers_.contains(sender)) return;
  AdoptMarks(sender, end.index);
  ReportToAll();
}

// Only the sender's marks describe the entries that are skipped. Another peer may have another history.
void HistoryCheck::AdoptMarks(ServerId sender, LogIndex until) {
  const auto source = peers_.find(sender);
  if (source == peers_.end()) return;
  for (const HistoryMark& mark : source->second.report.marks) {
    if (mark.index <= until) Mark(mark);
  }
}

void HistoryCheck::OnApplied(const consensus::Entry& entry) {
  if (entry.term != applied_.term) {
    Mark(MarkOf(applied_));
    awaits_commands_ = true;
  }
  applied_ = entry;
  NoteCommitted(entry.index, entry.term);
  if (!awaits_commands_) return;
  awaits_commands_ = entry.type != consensus::EntryType::kCommands;
  Mark(MarkOf(entry));
  ReportToAll();
}

void HistoryCheck::Tick(const consensus::Core& core, absl::Duration now) {
  // Damage may keep the entries from being applied.
  if (core.commit() > committed_.index) {
    if (const std::optional<Term> term = core.TermAt(core.commit())) NoteCommitted(core.commit(), *term);
  }
  if (now < next_report_) return;
  next_report_ = now + kHistoryReportInterval;
  for (const auto& [server, peer] : peers_) {
    if (!peer.connected || !peer.diverged_at || peer.report.fenced) continue;
    interfaces::HistoryReport report = Report();
    report.leads = LeadsMajority(core);
    transport_->Send(server, std::move(report));
  }
}

std::optional<std::string> HistoryCheck::TakeUnsaved(bool retry) {
  if (!std::exchange(unsaved_, false) && !(retry && save_failed_)) return std::nullopt;
  ++saves_;
  interfaces::HistoryReport stored;
  stored.marks = marks_;
  return stored.Encode();
}

void HistoryCheck::OnSaved(bool ok) {
  --saves_;
  save_failed_ = !ok;
}

interfaces::HistoryReport HistoryCheck::Report() const {
  return {marks_, MarkOf(applied_), committed_, /*leads=*/false, fenced_};
}

void HistoryCheck::ReportToAll() {
  for (auto& [server, peer] : peers_) {
    if (!peer.connected) continue;
    Compare(&peer);
    transport_->Send(server, Report());
  }
}

void HistoryCheck::OnFenced() {
  fenced_ = true;
  ReportToAll();
}

// ---- comparing ----

bool HistoryCheck::Contradicts(const HistoryMark& mark) const {
  if (mark.index == LogIndex(0)) return false;
  if (committed_.index != LogIndex(0) && committed_.Contradicts(mark)) return true;
  if (applied_.index != LogIndex(0) && MarkOf(consensus::LogEnd{applied_.term, applied_.index}).Contradicts(mark))
    return true;
  const auto after = FirstMarkFrom(marks_, mark.index);
  return (after != marks_.end() && after->Contradicts(mark)) ||
         (after != marks_.begin() && std::prev(after)->Contradicts(mark));
}

// Raft takes two entries with the same index and term for equal, so a difference counts even if this server's entry is
// not committed. That entry is then marked, which gives the peer the evidence.
bool HistoryCheck::DiffersFromLog(const HistoryMark& mark) {
  if (!mark.checksum) return false;
  if (const auto own = FirstMarkFrom(marks_, mark.index); own != marks_.end() && *own == mark) return false;
  const absl::StatusOr<consensus::Entry> entry = log_->ReadRecord(mark.index, mark.term);
  if (!entry.ok() || !MarkOf(*entry).Contradicts(mark)) return false;
  Mark(MarkOf(*entry));
  return true;
}

void HistoryCheck::Compare(Peer* peer) {
  const auto check = [&](const HistoryMark& mark) {
    if (!peer->diverged_at && Contradicts(mark)) NoteDiverged(peer, mark.index);
  };
  for (const HistoryMark& mark : peer->report.marks) check(mark);
  check(peer->report.applied);
  check(peer->report.committed);
}

void HistoryCheck::NoteDiverged(Peer* peer, LogIndex index) {
  peer->diverged_at = index;
  next_report_ = -absl::InfiniteDuration();
  SLOG_ERROR_LIMITED(
      "server {} and this server have committed different log entries; ignoring that server. Run `synod health`",
      ServerNumber(peer->identity.server));
}

// ---- peers ----

void HistoryCheck::OnPeerUp(const consensus::Identity& peer) {
  peers_[peer.server] = {peer, true, {}, std::nullopt};
  transport_->Send(peer.server, Report());
}

void HistoryCheck::OnPeerDown(ServerId peer) {
  if (const auto found = peers_.find(peer); found != peers_.end()) found->second.connected = false;
}

void HistoryCheck::OnReport(ServerId from, interfaces::HistoryReport report) {
  const auto found = peers_.find(from);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.report = std::move(report);
  Compare(&peer);
  const auto check = [&](const HistoryMark& mark) {
    if (!peer.diverged_at && DiffersFromLog(mark)) NoteDiverged(&peer, mark.index);
  };
  for (const HistoryMark& mark : peer.report.marks) check(mark);
  check(peer.report.applied);
  if (peer.diverged_at && peer.report.leads) other_leader_at_ = peer.diverged_at;
}

bool HistoryCheck::Admits(const consensus::Core& core, ServerId from, const interfaces::PeerMessage& message) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || std::holds_alternative<interfaces::HistoryReport>(message)) return true;
  Peer& peer = found->second;
  // Releases up to 0.4 send no report, so what they offer and append is checked too.
  if (const auto* offer = std::get_if<interfaces::SnapshotOffer>(&message); offer != nullptr && !peer.diverged_at) {
    if (Contradicts(MarkOf(consensus::LogEnd{offer->meta.term, offer->meta.index})))
      NoteDiverged(&peer, offer->meta.index);
  }
  const auto* raft = std::get_if<consensus::Message>(&message);
  if (raft != nullptr && raft->type == consensus::MessageType::kAppend && !AdmitsAppend(&peer, *raft)) return false;
  return !peer.diverged_at && (raft == nullptr || AdmitsElection(core, *raft));
}

// A deposed leader may lack committed entries, so only what the sender has committed itself is evidence.
bool HistoryCheck::AdmitsAppend(Peer* peer, const consensus::Message& append) {
  std::optional<LogIndex> contradicted;
  // Below its commit index, a leader may have guessed the term of a corrupt record (D6).
  const LogIndex before = append.log_end.index;
  if (before >= append.commit && before <= committed_.index && Contradicts(MarkOf(append.log_end)))
    contradicted = before;
  for (const consensus::Entry& entry : append.entries) {
    if (contradicted || entry.index > committed_.index) break;
    if (Contradicts(MarkOf(entry))) contradicted = entry.index;
  }
  if (!contradicted) return true;
  if (*contradicted > append.commit) return false;
  if (!peer->diverged_at) NoteDiverged(peer, *contradicted);
  if (peer->report.committed.index == LogIndex(0)) other_leader_at_ = peer->diverged_at;  // else its report will tell
  return false;
}

// A candidate that lacks a committed entry can win only with the vote of an old copy. If the voter that has the entry
// is connected, that voter should lead, and then nothing is lost.
bool HistoryCheck::AdmitsElection(const consensus::Core& core, const consensus::Message& message) const {
  using consensus::MessageType;
  const bool request = message.type == MessageType::kPreVote || message.type == MessageType::kVote;
  const bool reply = message.type == MessageType::kPreVoteReply || message.type == MessageType::kVoteReply;
  if (!request && (!reply || message.reject)) return true;
  const consensus::LogEnd own = core.Status().vote_end;
  const consensus::LogEnd candidate = request ? message.log_end : own;
  if (candidate < own) return true;  // the core refuses it
  if (request && candidate.index <= committed_.index && Contradicts(MarkOf(candidate))) return false;
  return std::none_of(peers_.begin(), peers_.end(), [&](const auto& item) {
    const Peer& peer = item.second;
    return peer.connected && !peer.diverged_at && !peer.report.fenced && core.configuration().IsVoter(peer.identity) &&
           candidate < consensus::LogEnd{peer.report.committed.term, peer.report.committed.index};
  });
}

// ---- the verdict ----

bool HistoryCheck::Diverged(ServerId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.diverged_at.has_value();
}

std::vector<ServerId> HistoryCheck::DivergedPeers() const {
  std::vector<ServerId> servers;
  for (const auto& [server, peer] : peers_) {
    if (peer.connected && (peer.diverged_at || peer.report.fenced)) servers.push_back(server);
  }
  return servers;
}

// A leader that was paused believes in its role until its next ticks, although its followers have moved on.
bool HistoryCheck::LeadsMajority(const consensus::Core& core) const {
  if (!core.OwnTermCommitted()) return false;
  const consensus::Configuration& configuration = core.configuration();
  size_t voters = configuration.IsVoter(self_) ? 1 : 0;
  for (const auto& [server, peer] : peers_) {
    if (peer.connected && !peer.diverged_at && !peer.report.fenced && configuration.IsVoter(peer.identity)) ++voters;
  }
  return voters >= consensus::Majority(configuration.VoterCount());
}

std::optional<LogIndex> HistoryCheck::TakeVerdict(const consensus::Core& core) {
  const std::optional<LogIndex> other_leader_at = std::exchange(other_leader_at_, std::nullopt);
  if (other_leader_at && core.leader() == ServerId(0)) return other_leader_at;
  size_t voters = 0;
  for (const auto& [server, peer] : peers_) {
    if (!peer.connected || !peer.diverged_at) continue;
    if (core.configuration().IsVoter(peer.identity)) ++voters;
    if (server == core.leader() || voters >= consensus::Majority(core.configuration().VoterCount()))
      return peer.diverged_at;
  }
  return std::nullopt;
}

}  // namespace synod::node
