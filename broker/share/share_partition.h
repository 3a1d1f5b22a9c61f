// One share group in one partition, on the partition's leader: its RecordWindow, and the znode that stores it.
//
// The window changes at once, and every response that depends on it waits for a write that expects the znode's last
// version. If that write fails, the window is dropped and read again. So neither a former leader nor one that has
// missed a reset can deliver a record or confirm an acknowledgement (Q2, Q4, Q7).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/group_settings.h"
#include "broker/group/consumer/records.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/model/event_log.h"
#include "broker/share/lending.h"
#include "broker/share/letter_writer.h"
#include "broker/share/record_window.h"
#include "broker/share/state_queue.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::share {

using group::PartitionId;
using handlers::EntryResult;

class SharePartition;

// What the share partitions and sessions of one broker have in common. It outlives them.
struct ShareWorld {
  ShareWorld(const handlers::DataParts& data, LetterRoutes letter_routes)
      : parts(data),
        routes(std::move(letter_routes)),
        events(data.clock, data.loop),
        queue(data.store, data.clock, data.loop, data.options->offset_commit_interval) {}

  // The same object for as long as anybody holds it.
  std::shared_ptr<SharePartition> Open(const std::string& group, const PartitionId& id);

  const handlers::DataParts parts;
  const LetterRoutes routes;
  EventLog events;
  std::map<std::pair<std::string, PartitionId>, SharePartition*> partitions;
  uint64_t waits = 0;  // numbers the fetches that wait
  // Since the start.
  uint64_t delivered = 0;
  uint64_t given_up = 0;
  uint64_t failed_writes = 0;
  TaskScope scope;
  // Last, because these hold partitions.
  std::map<std::pair<std::string, PartitionId>, std::shared_ptr<SharePartition>> writing_letters;
  StateQueue queue;
};

// A session that fetches a partition.
class Borrower {
 public:
  // Lower for a fetch that has waited longer. 0: no fetch waits.
  virtual uint64_t wait_number() const = 0;
  // The partition may have records for it, or an error. It must not stop watching here.
  virtual void Offer(const PartitionId& id) = 0;

 protected:
  ~Borrower() = default;
};

// Loop thread only. Owned by the sessions that use it, by its open write, and by the world while it writes dead
// letters.
class SharePartition final : public std::enable_shared_from_this<SharePartition>,
                             private replication::PartitionObserver {
 public:
  SharePartition(ShareWorld* world, std::string group, const PartitionId& id)
      : world_(*world), group_(std::move(group)), id_(id) {}
  ~SharePartition();
  SharePartition(const SharePartition&) = delete;

  void Watch(Holder holder, Borrower* borrower);
  void Unwatch(Holder holder) { borrowers_.erase(holder); }

  // kUnknownTopicId, kUnknownTopicOrPartition, kInvalidTopicException or kNotLeaderOrFollower, unless this broker leads
  // the partition. Call it before the next two, in the same task.
  ErrorCode CheckLeader();
  // Lends nothing while the progress is being read.
  void Lend(const cluster::ShareSettings& settings, Demand* demand, size_t* bytes_left, Loan* loan);
  // For a group without workers here: finishes the next offsets as far as they hold no visible record. True: call it
  // again.
  bool SkipHiddenRecords();
  // False: as RecordWindow::Acknowledge.
  bool Acknowledge(Holder holder, const std::vector<Acknowledgement>& ranges, const cluster::ShareSettings& settings);
  // After a loan or an acknowledgement. `done` runs later, and must not call this object. False: the change may not be
  // stored, and all locks are gone.
  void WhenStored(absl::AnyInvocable<void(bool)> done);

  bool Holds(Holder holder) const { return window_ && window_->Holds(holder); }
  // False: it held nothing.
  bool Release(Holder holder);
  // Why the last attempt to read the log, or to read or store the progress, has failed.
  const EntryResult& problem() const { return problem_; }
  // Why its dead letters have not been written for a while. Otherwise empty.
  const std::string& letter_problem() const { return letter_problem_; }
  // Null unless this broker led it at the last check.
  const replication::Partition* log_partition() const { return partition_; }

  void CheckInvariants() const;

 private:
  void OnChange(Change change) override;
  absl::Duration Now() const { return world_.parts.clock->Monotonic(); }
  cluster::ShareSettings Settings() const;
  std::string Subject() const;
  // For a callback that does nothing after Drop, or once this broker no longer leads.
  template <typename Function>
  auto WhileValid(Function function);

  void ReadTopic();
  void ReadProgress(const cluster::ShareTopic& topic);
  void Start(cluster::ShareProgress stored, int round);
  void FollowEpoch(LeaderEpoch stored);
  void LogUnprocessed();
  void Store();
  void OnWritten(cluster::WriteResult result, int32_t version);
  // REQUIRES: the last write that was sent has succeeded (Q8).
  void WriteLetters();
  void EndLetters();
  // After any change of the window.
  void Settle();
  void WakeSoon();
  void Wake();
  // Forgets all that is in memory. With a problem, the next attempt comes after a pause.
  void Drop(EntryResult problem = {});

  ShareWorld& world_;
  const std::string group_;
  const PartitionId id_;
  replication::Partition* partition_ = nullptr;  // watched
  std::map<Holder, Borrower*> borrowers_;
  std::optional<RecordWindow> window_;
  LeaderEpoch epoch_ = kNoEpoch;  // the window describes the log of this leader epoch
  uint64_t attempt_ = 0;          // counts the calls of Drop
  EntryResult problem_;
  absl::Duration retry_at_ = -absl::InfiniteDuration();
  bool reading_ = false;  // the progress
  bool loading_ = false;  // a part of the log that is not in memory
  bool waking_ = false;
  std::unique_ptr<LetterWriter> letters_;
  std::string letter_problem_;

  std::string path_;
  int32_t version_ = -1;  // -1: the znode does not exist
  size_t stored_bytes_ = 0;
  absl::Duration stored_at_;
  bool writing_ = false;                                 // an update is in the queue, or in flight
  bool unsent_ = false;                                  // the window has changed since that update was made
  std::vector<absl::AnyInvocable<void(bool)>> sent_;     // wait for that update
  std::vector<absl::AnyInvocable<void(bool)>> waiting_;  // wait for the next one
  Deadlines::Id write_deadline_;
  Deadlines::Id expiry_;
  absl::Duration expiry_at_ = absl::InfiniteDuration();
};

}  // namespace synod::broker::share
