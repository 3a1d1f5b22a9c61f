// One incarnation of a consume-transform-produce application. It commits, aborts or abandons its transactions, repeats
// requests late, and does not know when it has a successor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "tests/sim/brokers/transactions/requests.h"
#include "tests/sim/brokers/transactions/truth.h"

namespace synod::sim {

// Must outlive the simulation's events.
class Copier {
 public:
  enum class Mode : uint8_t {
    kRandom,
    kCommitOnce,  // stops after its next commit, and repeats nothing
    kAbandon      // stops in its next transaction
  };

  // Starts at once. `number` is unique in the run.
  Copier(TransactionClient* client, TransactionTruth* truth, Application* application, int number, Mode mode);
  Copier(const Copier&) = delete;

  void SetMode(Mode mode) { mode_ = mode; }
  // It was fenced, has abandoned a transaction, or is done.
  bool stopped() const { return stopped_; }
  // It has done what a mode other than kRandom asks for.
  bool done() const { return done_; }

 private:
  enum class Kind : uint8_t { kInit, kPosition, kWrite, kPassingWrite, kCommit, kAbort };

  // Retries until `then` can be given a success, or until OnRefused takes over.
  void Ask(Kind kind, const TransactionRequest& request, const OnTransactionAnswer& then);
  void Send(Kind kind, const TransactionRequest& request, const OnTransactionAnswer& then);
  void RepeatLater(Kind kind, const TransactionRequest& request);
  void OnRefused(Kind kind, broker::ErrorCode error);
  // The coordinator has replaced this epoch because of a timeout, and nothing has happened since.
  bool HasTimedOut() const;
  // Runs `step` after a random time, unless the phase has ended by then.
  void Later(uint64_t most_ms, std::function<void()> step);

  void Initialize();
  void Adopt(Producer producer);
  void Begin();
  // Adds a participant, as protocol 1 needs it, and calls `write`.
  void Join(Kind kind, const TransactionRequest& add, const std::function<void()>& write);
  void Produce(const broker::TopicPartition& partition, uint64_t batches);
  void Stage(const std::string& group);
  void OnParticipantDone();
  void End(bool commit);
  void Abandon();
  void Stop();
  bool implicit() const { return application_->protocol == Protocol::kTwo; }
  bool Sometimes(uint64_t one_in) { return mode_ == Mode::kRandom && client_->random().OneIn(one_in); }

  TransactionClient* const client_;
  TransactionTruth* const truth_;
  Application* const application_;
  const int number_;
  const int32_t timeout_ms_;
  Mode mode_;
  Producer producer_;
  std::map<broker::TopicPartition, int32_t> sequences_;
  std::optional<broker::TopicPartition> last_written_;  // in this attempt
  bool reuses_sequence_ = false;                        // of an aborted batch, in this epoch
  int64_t position_ = 0;
  Attempt* attempt_ = nullptr;
  int unfinished_ = 0;       // participants of the attempt
  uint64_t phase_ = 0;       // answers and timers of an earlier one are ignored
  bool stragglers_ = false;  // requests of this epoch may still be in flight
  bool stopped_ = false;
  bool done_ = false;
};

}  // namespace synod::sim
