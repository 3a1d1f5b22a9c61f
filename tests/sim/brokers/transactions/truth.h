// What transactional clients asked for, what the ensemble decided, and whether every answer agrees with both.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/log/partition_log.h"
#include "broker/model/error_code.h"
#include "broker/transaction/record.h"
#include "tests/sim/brokers/record_truth.h"
#include "tests/sim/sim_run.h"

namespace synod::sim {

using broker::transaction::Producer;

enum class Protocol : uint8_t {
  kOne,      // raises its epoch before the next transaction if one of its requests may still be in flight
  kOneLate,  // does not, so atomicity is not promised to it
  kTwo       // KIP-890
};

// Records with such a key may be visible although no committed transaction is known to have written them.
inline constexpr char kUncheckedKey[] = "free";

// One transaction as its client sees it. It copies the inputs [from, to).
struct Attempt {
  Producer producer;
  int64_t from = 0;
  int64_t to = 0;
  std::vector<std::string> groups = {};
  bool raises_epoch = false;  // its EndTxn does
  bool commit_requested = false;
  bool committed = false;
  Producer after_commit = {};
  bool may_be_torn = false;           // the ensemble was restored before the commit was known to be finished
  std::string taken_as_aborted = {};  // the answer that a commit would contradict
};

// A transactional id. Its input is the numbers from 0 on, and its position in them is the offset of `input` in its
// group.
struct Application {
  std::string id;
  std::string group;
  Protocol protocol = Protocol::kTwo;
  broker::TopicPartition input;
  broker::transaction::Record stored = {};
  std::optional<int64_t> position = 0;  // after the last commit; unknown from a restore until the next commit
  std::deque<Attempt> attempts = {};
  Attempt* last_staged = nullptr;
  Attempt* finishing = nullptr;  // committed by the decision in `stored`

  bool atomic() const { return protocol != Protocol::kOneLate; }
};

class TransactionTruth {
 public:
  using TopicPartition = broker::TopicPartition;

  // Violations go to `records`. Both must outlive the object.
  TransactionTruth(RecordTruth* records, RunCounts* counts) : records_(records), counts_(counts) {}

  std::deque<Application>& applications() { return applications_; }
  void Violated(std::string what) { records_->Violated(std::move(what)); }
  void Count(const std::string& what, uint64_t times = 1) { (*counts_)[what] += times; }

  // ---- the ensemble ----
  void OnStored(Application* application, broker::transaction::Record record);
  void OnRestore();
  int restores() const { return restores_; }
  // The producer id was assigned before a restore.
  bool IsForgotten(int64_t producer_id) const;

  // ---- answers to producers ----
  // `copier` tells the incarnations of an application apart.
  void OnGranted(int copier, Producer producer, bool by_init);
  // InitProducerId was answered with a later epoch.
  bool IsFenced(Producer producer) const;
  // `attempt` is null for a record outside transactions.
  void OnWritten(Attempt* attempt, const TopicPartition& partition, int64_t offset, const std::string& key,
                 const std::optional<std::string>& value);
  void OnCommitAnswer(const Application& application, const Attempt& attempt, broker::ErrorCode error);

  // ---- answers to consumers ----
  // Filters `batches`, which were read at `from`, as a read_committed consumer does. Returns the offset after them.
  int64_t OnRead(const TopicPartition& partition, int64_t from, std::string_view batches,
                 const std::vector<broker::log::AbortedTransaction>& aborted);

 private:
  struct Row {
    std::string key;
    std::optional<std::string> value;
    Attempt* attempt = nullptr;

    bool committed() const { return attempt == nullptr || attempt->committed; }
  };
  using Rows = std::map<int64_t, Row>;  // by offset

  void OnCommit(Application* application, const broker::transaction::Record& record);
  void CheckVisible(const TopicPartition& partition, const Rows& visible);
  void CheckHidden(const TopicPartition& partition, int64_t from, int64_t to, const Rows& visible);

  RecordTruth* const records_;
  RunCounts* const counts_;
  std::deque<Application> applications_;
  std::map<TopicPartition, Rows> written_;              // acknowledged
  std::map<std::pair<int64_t, int16_t>, int> granted_;  // the copier that was told each id and epoch
  std::map<int64_t, int16_t> initialized_;  // by producer id: the highest epoch that InitProducerId returned
  std::map<int64_t, int> assigned_after_;   // by producer id: the number of restores before it
  int restores_ = 0;
};

}  // namespace synod::sim
