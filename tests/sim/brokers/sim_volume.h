// One log directory of a simulated broker: a disk, the threads that wait for it, and the ways in which it fails.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "broker/log/volume.h"
#include "tests/sim/brokers/read_error_disk.h"
#include "tests/sim/world.h"
#include "tests/support/sim_file.h"

namespace synod::sim {

// Outlives the broker's processes, and so does its fault.
class SimVolume final : private broker::log::StallGuard {
 public:
  enum class Trouble : uint8_t {
    kNone,
    kHung,        // its threads wait
    kFrozen,      // so does the loop, which abandons a call
    kReadOnly,    // changes fail
    kDead,        // reads fail too
    kUnreadable,  // only reads fail, and the broker's probe of the directory does not notice
    kUnmounted,   // the path is an empty directory; begins only while the broker is down
  };

  SimVolume(std::string path, Random random);
  ~SimVolume() override;

  // For a new process. `synced` runs after the broker has heard of a sync.
  broker::log::Volume Attach(World* world, const Pace* pace, Executor* loop, std::function<void()> synced);
  void Crash(CrashKind kind);
  // By an empty disk. REQUIRES crashed.
  void Replace();

  // REQUIRES: trouble() is kNone.
  void Begin(Trouble trouble);
  // What kUnreadable does from its next beginning on.
  void ChooseReadErrors(ReadErrors errors) { read_errors_ = std::move(errors); }
  // `closed`: the broker has no log open here, so the disk may be mounted anew and lose what was not synced. False: the
  // broker wrote below the mount point.
  [[nodiscard]] bool Heal(bool closed);
  void SetSlow(int factor) { slow_ = factor; }
  // From now on the disk has room, and every sync is quick.
  void Calm();
  // One write or sync after the next `skip` fails.
  void FailOnce(uint64_t skip);
  // Acknowledged records do not fit into their segments, which is the one way for a full disk to be offline (B12).
  void OnReplayWithoutRoom() { may_fail_ = true; }
  // The broker has reported the directory offline, which accounts for a fault of FailOnce that was met.
  void OnOffline() { fault_unreported_ = disk_->will_fail(); }
  // The broker has brought the directory online again, so earlier faults explain no further failure.
  void OnReopened();

  const std::string& path() const { return path_; }
  // Its directory.id. Each empty disk has a new one.
  const std::string& id() const { return id_; }
  void set_id(std::string id) { id_ = std::move(id); }
  SimDisk& disk() { return *disk_; }
  uint64_t failed_reads() const { return disk_->failed_reads(); }
  Trouble trouble() const { return trouble_; }
  // An injected fault explains that the directory is offline.
  bool may_fail() const { return may_fail_ || disk_->stopped(); }

 private:
  class Thread;
  struct Threads;

  void SetTimeout(absl::Duration) override {}
  bool busy() const override { return abandoned_ && trouble_ == Trouble::kFrozen; }
  bool Flush() override { return !abandoned_ && !hung(); }
  absl::Status status() const override;
  void Reset() override;
  absl::Status Verify() const;
  void UpdateOutage();
  bool hung() const { return trouble_ == Trouble::kHung || trouble_ == Trouble::kFrozen; }
  bool failing() const { return trouble_ != Trouble::kNone && trouble_ != Trouble::kHung; }

  const std::string path_;
  Random random_;
  int disks_ = 0;
  std::string id_;
  std::unique_ptr<ReadErrorDisk> disk_;
  ReadErrors read_errors_;
  std::unique_ptr<Threads> threads_;  // of the running process
  Trouble trouble_ = Trouble::kNone;
  int slow_ = 1;
  bool calm_ = false;
  bool abandoned_ = false;
  bool may_fail_ = false;
  bool fault_unreported_ = false;  // of FailOnce: a thread can meet it before a reopening, and say so afterwards
};

}  // namespace synod::sim
