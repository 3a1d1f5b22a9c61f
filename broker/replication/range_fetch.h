// Repairs the beginning of one damaged range from one source: another replica, or the filler of a gap (B44, B45).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/range_copy.h"
#include "broker/model/ids.h"
#include "broker/protocol/messages.h"
#include "broker/replication/partition.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only. One attempt at a time. It ends when what it has written is durable.
class RangeFetch {
 public:
  enum class Result : uint8_t {
    kWritten,
    kChanged,  // the log or its damage is no longer as it was, so look again
    kLacks,    // the source does not have the first records either
    kFailed    // it may have them
  };
  struct Outcome {
    Result result = Result::kFailed;
    int64_t lacks_to = 0;  // with kLacks: the offset from which it may have records again
    absl::Status why = absl::OkStatus();
  };
  using Done = absl::AnyInvocable<void(const Outcome&)>;

  // All must outlive it.
  RangeFetch(Partition* partition, ReplicaLog* replica_log, Surroundings* surroundings)
      : partition_(*partition), replica_log_(*replica_log), surroundings_(*surroundings) {}
  RangeFetch(const RangeFetch&) = delete;

  // `done` is never called within these calls.
  void Fetch(BrokerId source, const log::OffsetRange& range, Done done);
  void Fill(const log::OffsetRange& gap, Done done);
  // `done` is dropped.
  void Cancel();
  // How far the last source delivered records of this log's history, whether or not they were kept.
  int64_t delivered_to() const { return next_; }

 private:
  using Answer = protocol::ReadRangeResponse;
  // The log's records below `to` are those of `source`, which had this purged offset (log/range_repair.h, rule 2).
  struct Replaced {
    BrokerId source = kNoBroker;
    int64_t purged_offset = 0, to = 0;
  };

  log::PartitionLog& log() const { return *replica_log_.log(); }
  void Start(BrokerId source, const log::OffsetRange& range, Done done);
  // Runs `step` on the loop after `pause`, unless the attempt is over or the log is closed.
  void After(absl::Duration pause, void (RangeFetch::*step)());
  bool EndIfClosed();
  void Ask();
  void OnAnswer(const Answer& answer);
  int64_t ProvenTo(const Answer& answer) const;
  void BuildFiller();
  void Write(const log::RangeCopy& copy);
  void OnLacking(int64_t to);
  void OnRefused(const absl::Status& status);
  void AwaitInstall();
  void OnDurable();
  void End(const Outcome& outcome);

  Partition& partition_;
  ReplicaLog& replica_log_;
  Surroundings& surroundings_;
  BrokerId source_ = kNoBroker;  // none for a filler
  log::OffsetRange range_;
  int64_t next_ = 0;  // the offset after what was written
  Replaced replaced_;
  Done done_;
  std::unique_ptr<TaskScope> attempt_;
};

}  // namespace synod::broker::replication
