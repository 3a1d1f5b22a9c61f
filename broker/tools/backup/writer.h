// Takes a backup in rounds. Each samples the cluster, stores the new batches as chunks, and then stores a point (P1).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/backup/catalog.h"
#include "broker/tools/backup/source.h"
#include "broker/tools/backup/topic_run.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/random.h"

namespace synod::topic_backup {

// One thread. It keeps nothing that the store lacks: after an error or a kill, the next round continues from the newest
// point.
// Invariants: it counts the buffers of all topics, which stay within Options::buffer_bytes, and are empty after a round
// that has succeeded (P1). No two topics share one of its series, and it has counted each (P4). Every topic that the
// point offers for a restore has been complete.
class Writer {
 public:
  struct Options {
    std::optional<absl::Duration> keep = std::nullopt;  // by default, that of the newest point
    bool full = false;                                  // copy every topic again
    size_t chunk_bytes = 16 << 20;
    size_t buffer_bytes = 64 << 20;  // of all topics together
    // Called between fetches with the offsets that the round has copied, and those that it set out to. An error ends
    // it.
    std::function<absl::Status(int64_t done, int64_t total)> progress = nullptr;
  };
  struct Result {
    int64_t bytes = 0;
    bool timed_out = false;             // there is more to copy
    std::vector<std::string> problems;  // why a topic or group has kept its earlier entry
    std::vector<std::string> notes;
  };

  // The pointers outlive the object.
  Writer(Source* source, ObjectStore* store, const Clock* clock, uint64_t seed, Options options)
      : source_(*source), store_(store), clock_(*clock), random_(seed), options_(std::move(options)) {}

  // Fetches for about `limit` at most. It stores no point while there is no topic.
  absl::StatusOr<Result> Round(absl::Duration limit);
  // REQUIRES: the last Round has succeeded.
  const Point& point() const { return point_; }
  // How far back Prune must keep points. nullopt: the store is not known to be this cluster's.
  std::optional<absl::Duration> keep() const { return keep_; }
  // For tests, between two rounds or two fetches.
  void CheckInvariants() const;

 private:
  struct Task {
    broker::TopicPartition name;
    broker::LeaderEpoch epoch;
    TopicRun* run = nullptr;
  };

  absl::Status Resume(Result* result);
  bool IsIdleTooLong() const;
  std::deque<Task> Plan(const Sample& sample, int64_t sampled_ms, Result* result);
  // One fetch for the first tasks. It removes those that have ended.
  absl::Status Step(std::deque<Task>* tasks, Result* result);
  absl::Status Flush(TopicRun* run);
  absl::Status FlushWhatIsFull(TopicRun* run);
  absl::Status StorePoint(const Sample& sample);

  Source& source_;
  ObjectStore* const store_;
  const Clock& clock_;
  Random random_;
  Options options_;
  std::optional<absl::Duration> keep_;
  std::string name_;
  int64_t active_ms_ = 0;  // when it resumed, or last stored a point
  Point point_;
  std::map<std::string, TopicRun> runs_;
  size_t buffered_bytes_ = 0;
  bool intact_ = false;  // all that it believes to be stored is stored
};

}  // namespace synod::topic_backup
