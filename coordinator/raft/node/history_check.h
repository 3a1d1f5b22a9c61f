// Finds peers whose committed log contradicts this server's, and keeps the two histories apart (D15).
//
// Raft cannot produce two histories, but a majority that includes an old copy of a data directory can. The second one
// begins with an election, so each server marks the entries around every change of term: the last one before it, and
// those from the leader's first entry to its first batch of commands. The term itself may repeat, but that batch holds
// the leader's clock. The marks outlive the log, and are the first message of every connection.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/history.h"
#include "coordinator/raft/interfaces/log_storage.h"
#include "coordinator/raft/interfaces/transport.h"

namespace synod::node {

// Loop only. Invariants: the marks ascend by index; a peer that has diverged stays so until it reconnects.
class HistoryCheck {
 public:
  static constexpr size_t kMarksMax = 300;  // about 100 terms

  // `stored` is an earlier result of TakeUnsaved, or empty.
  HistoryCheck(const consensus::Identity& self, std::string_view stored, interfaces::LogStorage* log,
               interfaces::Transport* transport);

  // The state was loaded from a snapshot that ends at `end`: of `sender`, or this server's own if that is 0.
  void OnSnapshotLoaded(consensus::LogEnd end, ServerId sender);
  // For a snapshot of `sender` that ends at `until`, and is about to become durable.
  void AdoptMarks(ServerId sender, LogIndex until);
  void OnApplied(const consensus::Entry& entry);
  // Notes the commit index, and repeats the report to the peers that have diverged.
  void Tick(const consensus::Core& core, absl::Duration now);
  // The marks, if they have changed since the last call, or, with `retry`, if their save has failed. OnSaved follows.
  std::optional<std::string> TakeUnsaved(bool retry);
  void OnSaved(bool ok);
  bool saving() const { return saves_ > 0; }

  // For a peer of the same ensemble. Call it before anything else is sent to that peer.
  void OnPeerUp(const consensus::Identity& peer);
  void OnPeerDown(ServerId peer);
  void OnReport(ServerId from, interfaces::HistoryReport report);
  // Whether the node may act on the message. Nothing of a diverged peer is admitted, nor anything that would make this
  // server follow or elect a leader that lacks a committed entry.
  bool Admits(const consensus::Core& core, ServerId from, const interfaces::PeerMessage& message);

  bool Diverged(ServerId peer) const;
  // The connected peers that have diverged or are fenced, in ascending order.
  std::vector<ServerId> DivergedPeers() const;
  // If this server must stop serving: the index of an entry that shows the divergence. That is so if its leader or a
  // majority of the voters has diverged, or if it has no leader and a diverged peer has just shown that it leads.
  std::optional<LogIndex> TakeVerdict(const consensus::Core& core);
  // Tells the peers, now and whenever they connect, that this server has stopped serving.
  void OnFenced();

 private:
  struct Peer {
    consensus::Identity identity;
    bool connected = true;  // the report of one that is gone may still describe a snapshot that it has sent
    interfaces::HistoryReport report;
    std::optional<LogIndex> diverged_at;
  };

  void Mark(const interfaces::HistoryMark& mark);
  void NoteCommitted(LogIndex index, Term term);
  bool Contradicts(const interfaces::HistoryMark& mark) const;
  bool DiffersFromLog(const interfaces::HistoryMark& mark);
  void Compare(Peer* peer);
  void NoteDiverged(Peer* peer, LogIndex index);
  bool AdmitsAppend(Peer* peer, const consensus::Message& append);
  bool AdmitsElection(const consensus::Core& core, const consensus::Message& message) const;
  bool LeadsMajority(const consensus::Core& core) const;
  interfaces::HistoryReport Report() const;
  void ReportToAll();

  const consensus::Identity self_;
  interfaces::LogStorage* const log_;
  interfaces::Transport* const transport_;
  std::vector<interfaces::HistoryMark> marks_;
  consensus::Entry applied_;  // without a payload after a snapshot was loaded
  interfaces::HistoryMark committed_;
  bool awaits_commands_ = true;  // every entry is marked, up to the next one with commands
  bool unsaved_ = false;
  bool save_failed_ = false;
  int saves_ = 0;  // in progress
  bool fenced_ = false;
  std::map<ServerId, Peer> peers_;
  std::optional<LogIndex> other_leader_at_;  // since the last verdict
  absl::Duration next_report_ = -absl::InfiniteDuration();
};

}  // namespace synod::node
