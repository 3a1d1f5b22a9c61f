// Batches that are validated on another thread because that would take too long on the loop (B15).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "broker/log/client_batch.h"
#include "broker/model/ids.h"
#include "broker/model/topic_settings.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::handlers {

struct ProduceQueueLimits {
  // From here on each connection has one Produce in progress. Also bounds what recompression may add to the queue.
  size_t backlog_bytes = 64 << 20;
  // From here on batches are refused: clients that connect, send and leave feel no back pressure.
  size_t max_bytes = 512 << 20;
};

// Loop thread only. The results for one partition are delivered in the order of Add. The thread is shared between
// clients by the bytes that it reads for each, so one that sends expensive batches delays the others by one batch at a
// time. Both executors outlive the tasks that they run; results that arrive after the destructor are dropped.
class ProduceQueue {
 public:
  // `sent` is the batch as it was added.
  using Done = absl::AnyInvocable<void(std::string_view sent, const log::ValidatedBatch& result)>;

  ProduceQueue(Executor* loop, Executor* thread, ProduceQueueLimits limits);
  ProduceQueue(const ProduceQueue&) = delete;

  // Copies `batch`. `done` runs on the loop, never inside this call.
  void Add(std::string client, const TopicPartition& partition, std::string_view batch, const TopicSettings& settings,
           int64_t now_ms, Done done);

  // Whether a batch of this partition is queued, so that the next one must be queued too.
  bool Holds(const TopicPartition& partition) const { return partitions_.contains(partition); }
  bool backlogged() const { return bytes_ >= limits_.backlog_bytes; }
  bool full() const { return bytes_ >= limits_.max_bytes; }

 private:
  struct Job {
    uint64_t number = 0;
    std::string client;
    TopicPartition partition;
    TopicSettings settings;
    int64_t now_ms = 0;
    std::string batch;
    log::ValidatedBatch result;
    size_t growth = 0;  // how much larger the rewritten batch is
  };
  struct Queued {
    uint64_t number = 0;
    Done done;
    std::unique_ptr<Job> validated;  // null while the thread has it
  };
  class Worker;

  void OnValidated(std::unique_ptr<Job> job);

  Executor* const thread_;
  const ProduceQueueLimits limits_;
  TaskScope scope_;
  const std::shared_ptr<Worker> worker_;                     // used by tasks on the thread only
  std::map<TopicPartition, std::deque<Queued>> partitions_;  // no deque is empty
  uint64_t next_number_ = 0;
  size_t bytes_ = 0;
};

}  // namespace synod::broker::handlers
