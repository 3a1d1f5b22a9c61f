#include "tests/sim/brokers/sim_volume.h"

#include <deque>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::sim {
namespace {

constexpr char kUnmountedPath[] = "/unmounted";

}  // namespace

// Its tasks wait, in order, while the disk hangs.
class SimVolume::Thread final : public Executor {
 public:
  Thread(const SimVolume* volume, std::unique_ptr<Executor> inner) : volume_(volume), inner_(std::move(inner)) {}
  void Post(Task task) override { inner_->Post(Gated(std::move(task))); }
  void PostAfter(absl::Duration delay, Task task) override { inner_->PostAfter(delay, Gated(std::move(task))); }
  void Resume() {
    if (!waiting_.empty()) Post([] {});
  }

 private:
  Task Gated(Task task) {
    return [this, task = std::move(task)]() mutable {
      waiting_.push_back(std::move(task));
      for (; !volume_->hung() && !waiting_.empty(); waiting_.pop_front()) std::move(waiting_.front())();
    };
  }
  const SimVolume* const volume_;
  const std::unique_ptr<Executor> inner_;
  std::deque<Task> waiting_;
};

struct SimVolume::Threads final : storage::SyncRunner {
  Threads(SimVolume* owner, World* world, const Pace* pace)
      : volume(owner),
        syncs(owner, std::make_unique<SimExecutor>(world, pace)),
        worker(owner, std::make_unique<SimWorker>(world, pace, owner->random_.Fork())),
        reads(owner, std::make_unique<SimExecutor>(world, pace)) {}

  // A sync takes a while, and covers what was written when it began; the crash may come before, between or after.
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    syncs.PostAfter(Delay(), [this, work = std::move(work), done = std::move(done)]() mutable {
      loop->PostAfter(Delay(), [this, status = work(), done = std::move(done)]() mutable {
        done(status);
        synced();
      });
    });
  }
  absl::Duration Delay() const {
    const absl::Duration delay = absl::Microseconds(volume->random_.Between(50, 1500)) * volume->slow_;
    return !volume->calm_ && volume->random_.OneIn(300) ? delay * 100 : delay;
  }

  SimVolume* const volume;
  Thread syncs, worker, reads;
  Executor* loop = nullptr;
  std::function<void()> synced;
};

SimVolume::SimVolume(std::string path, Random random) : path_(std::move(path)), random_(random) { Replace(); }

SimVolume::~SimVolume() = default;

broker::log::Volume SimVolume::Attach(World* world, const Pace* pace, Executor* loop, std::function<void()> synced) {
  threads_ = std::make_unique<Threads>(this, world, pace);
  threads_->loop = loop;
  threads_->synced = std::move(synced);
  fault_unreported_ = disk_->will_fail();
  may_fail_ = failing() || fault_unreported_;
  // Small files, so that they are reused often. With one file there is no write-ahead log.
  const uint64_t file_bytes = uint64_t{1024} << random_.Below(4);
  const broker::log::WalOptions wal{file_bytes * random_.Between(1, 8), file_bytes, random_.Next()};
  return {path_,
          disk_.get(),
          threads_.get(),
          &threads_->worker,
          &threads_->reads,
          this,
          [this] { return Verify(); },
          wal,
          broker::log::ForEachInTurn,
          [this] { return id_; }};
}

void SimVolume::Crash(CrashKind kind) {
  threads_.reset();
  disk_->Crash(&random_, kind);
  abandoned_ = false;
  UpdateOutage();
}

void SimVolume::Replace() {
  id_ = absl::StrCat(path_.substr(1), "-", ++disks_);
  disk_ = std::make_unique<ReadErrorDisk>(random_.Fork());
  SYNOD_CHECK(disk_->CreateDirectories(path_).ok());
  trouble_ = Trouble::kNone;
}

void SimVolume::Begin(Trouble trouble) {
  trouble_ = trouble;
  may_fail_ |= failing();
  abandoned_ |= trouble == Trouble::kFrozen && threads_ != nullptr;
  UpdateOutage();
  if (trouble == Trouble::kUnmounted)
    SYNOD_CHECK(disk_->Rename(path_, kUnmountedPath).ok() && disk_->CreateDirectories(path_).ok());
}

bool SimVolume::Heal(bool closed) {
  const Trouble was = std::exchange(trouble_, Trouble::kNone);
  UpdateOutage();
  if (threads_ != nullptr) {
    for (Thread* const thread : {&threads_->syncs, &threads_->worker, &threads_->reads}) thread->Resume();
  }
  if (closed && (was == Trouble::kReadOnly || was == Trouble::kDead) && !random_.OneIn(3)) disk_->Crash(&random_);
  if (was != Trouble::kUnmounted) return true;
  disk_->ClearFaults();
  return disk_->RemoveDirectory(path_).ok() && disk_->Rename(kUnmountedPath, path_).ok();
}

void SimVolume::Calm() {
  calm_ = true;
  slow_ = 1;
  disk_->SetCapacity(SimDisk::kUnlimited);
  disk_->ClearFaults();
}

void SimVolume::FailOnce(uint64_t skip) {
  may_fail_ = fault_unreported_ = true;
  random_.OneIn(2) ? disk_->FailSync(Fault::kIo, skip) : disk_->FailWrite(Fault::kIo, skip);
}

void SimVolume::OnReopened() { may_fail_ = failing() || abandoned_ || fault_unreported_; }

absl::Status SimVolume::status() const {
  return abandoned_ ? absl::DeadlineExceededError(path_ + ": a call was abandoned") : absl::OkStatus();
}

void SimVolume::Reset() {
  SYNOD_CHECK(!busy());
  abandoned_ = false;
  UpdateOutage();
}

absl::Status SimVolume::Verify() const {
  if (trouble_ != Trouble::kUnmounted && trouble_ != Trouble::kDead) return absl::OkStatus();
  return absl::FailedPreconditionError(path_ + " has no readable meta.properties");
}

void SimVolume::UpdateOutage() {
  const bool read_only = abandoned_ || trouble_ == Trouble::kReadOnly;
  disk_->SetOutage(trouble_ == Trouble::kDead ? Outage::kDead : read_only ? Outage::kReadOnly : Outage::kNone);
  disk_->SetReadErrors(trouble_ == Trouble::kUnreadable ? std::optional(read_errors_) : std::nullopt);
}

}  // namespace synod::sim
