// Brings this broker's reports into the cluster's list of losses, and keeps that list whole and bounded (B32).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/store.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/image_progress.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Owned by Replicas. Loop thread only. One write to the ensemble at a time.
//
// Every log directory has a file (docs/internals/formats/log_directory.md) with the ids of past reports, the entries
// that the ensemble does not have yet, and a copy of its unacknowledged ones, which a restore may take from it.
// Invariant: an entry takes further partitions only until it is first sent.
class LossReporter final : public cluster::LossSink {
 public:
  static constexpr size_t kMaxIds = 30'000;
  static constexpr size_t kMaxEntries = 2 * cluster::LossList::kMaxEntries;
  // How long an entry gathers partitions: at first, and after one of the same kind was sent.
  static constexpr absl::Duration kGather = absl::Milliseconds(100);
  static constexpr absl::Duration kGatherAgain = absl::Seconds(10);

  // None is null; all outlive the object.
  struct Parts {
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    const LogDirectories* directories = nullptr;
  };
  explicit LossReporter(const Parts& parts) : parts_(parts) {}
  LossReporter(const LossReporter&) = delete;

  bool Report(cluster::Loss loss) override;
  // Durably notes an id that has no entry.
  void Remember(const std::string& id);
  bool Remembers(const std::string& id);

  // Call it when the list in the image may have changed, and about every second.
  void Update();
  // In the cluster's list, or on their way there.
  size_t unacknowledged() const;
  // It rises with each report and each remembered id.
  uint64_t version() const { return version_; }
  bool IsDurable(uint64_t version) const { return version <= durable_version_; }

  void CheckInvariants() const;

 private:
  struct Entry {
    cluster::Loss loss;
    std::optional<int64_t> listed_in = {};  // the history (K11) in which the ensemble had it
    bool open = false;                      // it has not been sent
  };
  struct Copy {
    uint64_t version = 0;
    bool saving = false;
  };

  // Takes over the files of directories that were opened since the last call.
  void Load();
  void LoadLine(const std::string& line);
  std::string Encode() const;
  std::string IdOfGap(const cluster::Loss& report);
  void AddId(const std::string& id);
  void AddEntry(Entry entry);
  void UpdateSoon();
  void Save(LogDirectory* directory);
  void FollowList();
  // Ends the gathering of the entry if that is due. Returns whether it may be sent.
  bool Close(Entry* entry);
  void Send();

  const Parts parts_;
  std::map<std::string, Entry> entries_;
  std::map<std::string, uint64_t> ids_;  // with the version that added each
  std::deque<std::string> id_order_;     // the oldest first
  uint64_t version_ = 0;                 // counts the changes of the file's content
  uint64_t durable_version_ = 0;
  std::map<std::string, Copy> copies_;             // by log directory
  std::map<std::string, absl::Duration> sent_at_;  // by kind
  int64_t written_zxid_ = 0;
  bool writing_ = false;
  bool scheduled_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
