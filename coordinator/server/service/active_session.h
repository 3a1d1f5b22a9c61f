// The state that a server keeps for a session while it serves the session's connection.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/check.h"
#include "coordinator/server/service/leader/liveness.h"
#include "coordinator/server/service/request.h"
#include "coordinator/server/service/session_queue.h"
#include "coordinator/server/service/watches/watch_replay.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::service {

// The sizes of the replies in the replicated reply table whose receipt the client has not confirmed (S3).
// Invariant: bytes() is the sum of count() sizes, the first of which belongs to the write confirmed_below().
class UnconfirmedReplies {
 public:
  Sequence confirmed_below() const { return confirmed_below_; }
  size_t count() const { return sizes_.size(); }
  uint64_t bytes() const { return bytes_; }

  void Add(size_t bytes) {
    sizes_.push_back(static_cast<uint32_t>(bytes));
    bytes_ += sizes_.back();
  }
  // Sequence numbers that have no reply yet are not confirmed.
  void Confirm(Sequence below);
  // Requires that no reply is unconfirmed.
  void StartAt(Sequence first) {
    SYNOD_CHECK(sizes_.empty());
    confirmed_below_ = first;
  }
  void CheckInvariants() const;

 private:
  Sequence confirmed_below_{1};
  std::deque<uint32_t> sizes_;
  uint64_t bytes_ = 0;
};

// Counts the pings of a connection whose pongs keep their place among the replies (S6).
// Invariant: answered() <= confirmed() <= received().
class OrderedPings {
 public:
  uint64_t received() const { return received_; }
  uint64_t confirmed() const { return confirmed_; }
  uint64_t answered() const { return answered_; }
  // A client with that many unanswered pings is not read.
  bool too_many() const { return received_ - answered_ > kUnansweredMax; }

  // Returns the number of the new ping.
  uint64_t Receive() { return ++received_; }
  // The leader confirmed this ping, and with it the earlier ones.
  void Confirm(uint64_t ping) {
    SYNOD_CHECK_LE(ping, received_);
    confirmed_ = std::max(confirmed_, ping);
  }
  // Returns the number of the ping to answer.
  uint64_t Answer() {
    SYNOD_CHECK_LT(answered_, confirmed_);
    return ++answered_;
  }

 private:
  static constexpr uint64_t kUnansweredMax = 1000;

  uint64_t received_ = 0;
  uint64_t confirmed_ = 0;
  uint64_t answered_ = 0;
};

// Decides when unanswered writes are sent again (S2). A loss normally shows as a leader change or a sequence gap; the
// timeout is the fallback, and doubles each time it expires.
class ResendPolicy {
 public:
  absl::Duration waited(absl::Duration now) const { return now - since_; }
  bool TimedOut(absl::Duration now) const { return waited(now) >= timeout_; }

  void RestartTimer(absl::Duration now) { since_ = now; }
  void BackOff() { timeout_ *= 2; }
  void OnWriteApplied(absl::Duration now) {
    ForgetGap();
    since_ = now;
    timeout_ = kFirstTimeout;
  }
  // Whether the gap at `sequence` calls for a resend. One loss causes a gap at every later write, and only the first
  // of them does.
  bool OnGap(Sequence sequence, Sequence last_sent);
  void ForgetGap() { resent_up_to_ = Sequence(0); }

 private:
  static constexpr absl::Duration kFirstTimeout = absl::Seconds(5);

  Sequence resent_up_to_;  // because of a gap, with no write applied since
  absl::Duration since_;
  absl::Duration timeout_ = kFirstTimeout;
};

// The missed events that are being replayed to a reconnected client, and the watches to set afterwards.
struct PendingReplay {
  PendingReplay(std::vector<WatchSet> outdated, std::vector<WatchSet> all)
      : events(std::move(outdated)), watches(std::move(all)) {}

  WatchReplay events;
  std::vector<WatchSet> watches;
};

// A session that the whole ensemble knows.
struct ReplicatedSession {
  OwnerGeneration generation;
  absl::Duration disconnect_grace;
  Liveness::Entry* liveness = nullptr;  // null once the connection is closed
  Sequence last_sequence;               // the highest that a write has used
  UnconfirmedReplies unconfirmed;
  std::optional<absl::Duration> capped_since;  // writes are held back because too many replies are unconfirmed (S3)
  ResendPolicy resend;
  bool resumed = false;                   // it had an earlier connection
  bool barrier_failed = false;            // the read barrier of a queued request must be retried
  std::unique_ptr<PendingReplay> replay;  // while it exists, none of the connection's watches is set (W2)
  bool deleting_ephemerals = false;       // its CloseSession was applied and is answered after the last deletion
  // Set when its CloseSession removes it from the state machine. The last watch events are authorized with these.
  std::optional<access::IdentitySet> final_identities;
  // The session's identities with those of Authenticate requests that may not be applied yet, for the checks before
  // the log. Empty until the first such request.
  access::IdentitySet proved;

  bool ended() const { return final_identities.has_value(); }
};

// A session of a server without a quorum. It exists only on this server and ends with its connection.
struct ReadOnlySession {
  access::IdentitySet identities;
  absl::Duration last_heard;
};

// A session's part of the totals. Changed only by FlowControl.
struct FlowShare {
  uint64_t requests = 0;
  uint64_t bytes = 0;
  bool paused = false;  // the listener was told to stop reading
};

inline bool IsCreateOfLatch(const auto& operation) {
  const auto* create = std::get_if<statemachine::CreateOp>(&operation);
  return create != nullptr && create->path.ends_with("-latch-");
}

// Whether requests of the session wait for their tenant's rate (L17). Changed by RateGate.
struct SessionDelay {
  uint64_t waiter = 0;      // its number in the gate; 0: none waits
  bool full = false;        // so many wait that the client is not read
  uint8_t login_steps = 0;  // that passed free of charge

  // The rest concerns ZooKeeper clients whose writes were refused for a limit. ApplyDispatcher notes the refusals.
  struct Refusal {
    absl::Duration at;
    bool of_ephemeral = false;  // otherwise memory or disk space was short
  };
  std::optional<Refusal> refusal;  // until its next create of that kind
  bool latch_pending = false;      // a Curator LeaderLatch has asked for its znode, and does not have it yet
  std::optional<absl::Duration> latch_refused;  // when that znode or one of its parents was refused
};

// What the read at the front of the queue waits for (L12). Changed only by ReadTurns. While the state is not kNone, no
// write of the queue has been sent.
struct ReadTurn {
  enum class State : uint8_t { kNone, kQueued, kClientFull, kServerFull, kGranted };
  State state = State::kNone;
  bool drained = false;            // the client has caught up since its last turn, so the next one is not postponed
  bool waited_for_memory = false;  // this read has been in kServerFull
  bool impatient = false;          // and may wait no longer
  absl::Duration full_since;       // for kClientFull and kServerFull
  uint64_t tag = 0;                // for ReadScheduler

  bool waiting() const { return state != State::kNone && state != State::kGranted; }
};

struct ActiveSession {
  SessionId id;
  absl::Duration timeout;
  std::variant<ReplicatedSession, ReadOnlySession> kind;
  SessionQueue queue = {};
  OrderedPings pings = {};
  ReadTurn turn = {};
  FlowShare flow = {};
  SessionDelay delay = {};
  uint64_t sliced_bytes = 0;  // of the reply to the read at the front, which is sent in slices; 0: none was sent
  bool has_watches = false;   // stays set when they fire

  bool read_only() const { return std::holds_alternative<ReadOnlySession>(kind); }
  // Null for the other kind.
  ReplicatedSession* if_replicated() { return std::get_if<ReplicatedSession>(&kind); }
  const ReplicatedSession* if_replicated() const { return std::get_if<ReplicatedSession>(&kind); }
  ReadOnlySession* if_read_only() { return std::get_if<ReadOnlySession>(&kind); }
  ReplicatedSession& replicated() {
    SYNOD_CHECK(!read_only());
    return *if_replicated();
  }

  bool replaying() const { return !read_only() && if_replicated()->replay != nullptr; }
  // Whether no request may be answered or sent.
  bool suspended() const { return replaying() || (!read_only() && if_replicated()->deleting_ephemerals); }
};

// The identities that authorize the session's reads and watch events. Valid until the next command is applied.
const access::IdentitySet& CurrentIdentities(const ActiveSession& session, const statemachine::StateMachine& state);

}  // namespace synod::service
