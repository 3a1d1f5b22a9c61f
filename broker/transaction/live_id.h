// A transactional id that this broker coordinates now: its record, with the requests, writes and timers around it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/model/deadlines.h"
#include "broker/slots/owned_slots.h"
#include "broker/transaction/completion.h"
#include "broker/transaction/rules.h"
#include "broker/transaction/steps.h"

namespace synod::broker::transaction {

struct Outcome {
  ErrorCode error = ErrorCode::kNone;
  Producer producer = {};  // after the operation
  int32_t number = 0;
  int32_t znode_version = 0;
  int64_t history = 0;
};
using Reply = absl::AnyInvocable<void(const Outcome&)>;

struct Operation {
  enum class Kind : uint8_t {
    // Only adds participants, so it shares a write with others of its kind.
    kAdd,
    // The same for a participant. Its success needs no confirmed slot, because a stale admission is void (T5).
    kAdmit,
    // Answered when the transaction is finished, or a second after the decision.
    kEnd,
    // Answered only when no decided transaction is unfinished (T6).
    kFence
  };
  Kind kind = Kind::kFence;
  // As in rules.h. It may be called several times. A record that no longer exists is deleted.
  std::function<ErrorCode(const Context&, Record*)> rule;
  Reply reply = nullptr;
  uint64_t connection = 0;  // of the client; 0: none
};

struct Counts {
  uint64_t committed = 0;
  uint64_t aborted = 0;
  uint64_t timed_out = 0;
  uint64_t evicted = 0;
};

// Loop thread only. Operations run in order, one write at a time. Each is answered only after a write or a check of the
// slot, so a former coordinator neither acknowledges nor refuses anything from an old record (T8).
class LiveId {
 public:
  // By the producer id of their batches, which two ids share only if somebody has copied a znode.
  using Unfinished = std::multimap<int64_t, LiveId*>;
  // What all ids of a broker share.
  struct Shared {
    const cluster::ClusterImage* image;
    const Clock* clock;
    Executor* loop;
    Deadlines* deadlines;
    StepChannel* channel;
    slots::OwnedSlots* slots;
    std::function<std::optional<int64_t>(int32_t slot)> new_producer_id;
    std::function<void(LiveId*)> on_unused;  // it has neither a znode nor operations, and may be destroyed
    Counts counts = {};
    Unfinished unfinished = {};
    absl::Duration only_decisions_until = -absl::InfiniteDuration();  // monotonic
  };

  LiveId(Shared* shared, const slots::Tenure& tenure, std::string name);
  LiveId(const LiveId&) = delete;
  ~LiveId();

  // Once. Operations wait until then. `version` -1: it has no znode.
  void Load(Record record, int32_t version);
  // The reply never comes inside the call, and within kHoldMax or a second more.
  void Submit(Operation operation);
  // Answers all operations. Only the destructor may follow.
  void Abandon(ErrorCode error);

  const std::string& name() const { return name_; }
  const Record& record() const { return record_; }
  bool loaded() const { return loaded_; }
  bool creating() const { return creating_; }
  bool idle() const { return !record_.unfinished() && waiting_.empty() && writing_.empty(); }
  // The connection that began the ongoing transaction; 0: unknown.
  uint64_t connection() const { return record_.state == State::kOngoing ? connection_ : 0; }

  void CheckInvariants() const;

 private:
  struct Open {
    Operation operation;
    Outcome outcome;  // what it is told at the deadline
    Deadlines::Id deadline = {};
    ErrorCode verdict = ErrorCode::kNone;  // of its rule
    bool answered = false;
  };
  using Opens = std::vector<std::shared_ptr<Open>>;

  void RunSoon(absl::Duration delay = absl::ZeroDuration());
  void Run();
  void Write(std::optional<Record> next);
  void OnWritten(ErrorCode error, std::optional<Record> next);
  // Starts what the record's state calls for: the completion, the timeout, or storing that it is complete.
  void FollowState();
  void OnTimer();
  void OnCompleted();
  void SetDeadline(const std::shared_ptr<Open>& open, absl::Duration wait);
  void Answer(Open* open, ErrorCode error);

  Shared* const shared_;
  const slots::Tenure tenure_;
  const std::string name_;
  Record record_;  // as stored, unless `unsaved_`
  int32_t version_ = -1;
  bool loaded_ = false;
  bool unsaved_ = false;   // the transaction is complete, and the znode still has the decision
  bool creating_ = false;  // its znode
  std::optional<Unfinished::iterator> listed_;
  bool run_posted_ = false;
  uint64_t connection_ = 0;
  absl::Duration expires_;  // of the ongoing transaction; monotonic
  Deadlines::Id timer_;
  Opens waiting_;
  Opens writing_;
  Opens completing_;
  std::unique_ptr<Completion> completion_;
  TaskScope scope_;
};

}  // namespace synod::broker::transaction
