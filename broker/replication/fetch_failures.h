// Logs when fetching from one leader starts to fail and when it recovers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "broker/model/error_code.h"
#include "broker/model/event_log.h"
#include "broker/model/ids.h"

namespace synod::broker::replication {

// Loop thread only. Invariant: a failure is logged once until its error changes, and a recovery only after a logged
// failure.
class FetchFailures {
 public:
  using Key = std::pair<TopicId, int32_t>;

  // `events` must outlive it.
  FetchFailures(BrokerId leader, EventLog* events) : leader_(leader), events_(events) {}

  // `example` is one of the `partitions` that this broker follows there.
  void OnRequestFailed(const std::string& error, size_t partitions, const TopicPartition& example);
  void OnRequestSucceeded() {
    if (failed_requests_ > 0) LogRequestRecovery();
  }

  // Of the last request; empty if it succeeded.
  const std::string& request_error() const { return request_error_; }

  void OnPartitionFailed(const Key& key, const TopicPartition& partition, ErrorCode error);
  void OnPartitionSucceeded(const Key& key) {
    if (!partitions_.empty()) EndFailure(key);
  }
  // Ends the failure of every partition for which `recovered` holds.
  void EndPartitionFailures(absl::FunctionRef<bool(const Key&)> recovered);
  // The partition is no longer fetched from this leader.
  void Forget(const Key& key) { partitions_.erase(key); }

 private:
  struct Failure {
    TopicPartition partition;
    int attempts = 0;
    ErrorCode logged = ErrorCode::kNone;
  };

  void LogRequestRecovery();
  void EndFailure(const Key& key);

  const BrokerId leader_;
  EventLog* const events_;
  std::string request_error_;
  size_t failed_requests_ = 0;
  absl::btree_map<Key, Failure> partitions_;
};

}  // namespace synod::broker::replication
