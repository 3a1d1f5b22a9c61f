// Reads every segment of a log directory from the device, so that damage is repaired before a client needs the records
// or another replica loses them too (B46).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/log/segment_check.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/replication/partition.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only. One check runs at a time, on the directory's worker.
//
// A *pass* covers what the replicas held when it came to each of them. It is paced to end within
// synod.scrub.interval.ms, and the next one begins an interval after it began. Requested replicas go first, at the
// highest rate allowed.
class Scrubber {
 public:
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    LogDirectory* directory = nullptr;
    std::function<std::vector<TopicPartition>()> replicas;  // those of the directory, sorted
    std::function<Partition*(const TopicPartition&)> find;  // in any directory; null if it is not open
  };
  explicit Scrubber(Parts parts) : parts_(std::move(parts)) {}
  Scrubber(const Scrubber&) = delete;

  void Start();
  void Stop();

  // Verifies the replica from its start, unless that is under way.
  void Request(const TopicPartition& name);
  // Of a requested replica; nullopt if it is done.
  std::optional<int64_t> RemainingBytes(const TopicPartition& name) const;

  // Since the last full pass ended, or since the directory was first used with a scrubber.
  absl::Duration Age() const;
  bool has_full_pass() const { return progress_.full_passes > 0; }
  uint64_t verified_bytes() const { return verified_bytes_; }

 private:
  // What is stored in the directory. The times are in milliseconds since the epoch.
  struct Progress {
    int64_t full_passes = 0;
    int64_t aged_from_ms = 0;
    int64_t began_ms = 0;    // of the last pass; 0: none has begun
    TopicPartition at = {};  // no topic: it has ended
    int64_t offset = 0;
  };
  // Of one replica.
  struct Job {
    log::SegmentCheck::Place place;
    int64_t end_offset = -1;  // -1: it has not begun
    uint64_t rewrites = 0;
    int64_t read_until = -1;  // the log itself must read this far, to confirm a suspicion
    TopicId topic_id = {};    // a later topic of the same name is not this job's; empty: not known yet
  };

  std::string Encode() const;
  void Load();
  void Store();
  void StepAfter(absl::Duration pause);
  void Step();
  // False: none is due.
  bool BeginPassIfDue();
  void EndPass();
  // False: the job is done.
  bool Advance(const TopicPartition& name, Job* job, bool requested);
  void OnChecked(const TopicPartition& name, Job* job, const log::SegmentCheck::Result& result);
  void Confirm(Partition* partition, Job* job);
  void OnDamage(Partition* partition);
  // Runs `work` on the worker, and then `then` on the loop, which must schedule the next step. No job ends meanwhile.
  void RunOnWorker(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> then);

  const Parts parts_;
  bool loaded_ = false;
  Progress progress_;
  absl::Duration stored_at_ = -absl::InfiniteDuration();
  std::deque<TopicPartition> pass_;  // the first one has `pass_job_`
  Job pass_job_;
  double pass_rate_ = 0;  // bytes per second
  std::map<TopicPartition, Job> requested_;
  uint64_t verified_bytes_ = 0;
  bool working_ = false;
  std::unique_ptr<TaskScope> timer_;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
