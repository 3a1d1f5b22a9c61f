#include "broker/server/volumes.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <future>
#include <thread>
#include <utility>

#include "broker/model/ids.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_random.h"

namespace synod::broker::server {
namespace {

constexpr absl::Duration kFirstAnswerWithin = absl::Seconds(5);

// Makes the kinds of calls that the start will make. Only whether they return matters.
void TouchDisk(const std::string& path) {
  storage::PosixFileSystem files;
  const absl::StatusOr<MetaProperties> meta = ReadMetaProperties(&files, path);
  if (!meta.ok() || !meta->joined()) return;
  // A frozen file system blocks this call.
  files.Open(path + DirectorySet::kLockFile, storage::OpenMode::kCreate).IgnoreError();
  files.SyncDirectory(path).IgnoreError();
}

// The threads are detached, so a start that is refused can exit although a disk hangs.
void FindHangingDisks(absl::Duration within, std::vector<DirectorySet::Location>* locations) {
  std::vector<std::shared_future<void>> answers;
  for (DirectorySet::Location& location : *locations) {
    std::packaged_task<void()> touch([path = location.path] { TouchDisk(path); });
    answers.push_back(touch.get_future().share());
    std::thread(std::move(touch)).detach();
    location.hangs = [answer = answers.back()] {
      return answer.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
    };
  }
  const auto deadline = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(within);
  for (const std::shared_future<void>& answer : answers) answer.wait_until(deadline);
}

absl::Status ForEachOnThreads(size_t count, absl::FunctionRef<absl::Status(size_t)> work) {
  std::vector<std::future<absl::Status>> threads(std::min(count, storage::SyncPool::kThreads));
  for (size_t first = 0; first < threads.size(); ++first) {
    threads[first] = std::async(std::launch::async, [=, step = threads.size()] {
      for (size_t i = first; i < count; i += step) SYNOD_RETURN_IF_ERROR(work(i));
      return absl::OkStatus();
    });
  }
  absl::Status status;
  for (std::future<absl::Status>& thread : threads) status.Update(thread.get());
  return status;
}

}  // namespace

std::string FreshId() {
  TopicId id;
  const std::array<uint64_t, 2> words = {SystemRandom(), SystemRandom()};
  std::memcpy(id.bytes.data(), words.data(), id.bytes.size());
  return id.ToString();
}

absl::Status Volumes::Open(const BrokerConfig& config, std::function<std::string()> fresh_id, Executor* loop,
                           StallTracker* sync_stalls) {
  std::vector<DirectorySet::Location> locations;
  for (const std::string& path : config.options.log_dirs) {
    locations.push_back({path, &posix_});
    Disk& added = disks_.emplace_back(&posix_);
    added.path = path;
    if (config.options.sync_before_ack)
      added.wal = {.max_bytes = static_cast<uint64_t>(config.wal_bytes), .seed = SystemRandom()};
    added.syncs = std::make_unique<storage::SyncPool>(loop, nullptr, storage::SyncPool::kThreads, sync_stalls);
  }
  if (locations.size() > 1) FindHangingDisks(std::max(kFirstAnswerWithin, config.options.log_dir_slow), &locations);
  DirectorySet::Options options{std::move(locations), config.options.id, config.removed_log_dirs, std::move(fresh_id)};
  SYNOD_ASSIGN_OR_RETURN(directories_, DirectorySet::Open(std::move(options)));
  for (size_t i = 0; i < disks_.size(); ++i) {
    if (directories_->usable(i)) disks_[i].files.OpenCachedFilesOnLoop(disks_[i].path);
  }
  return absl::OkStatus();
}

std::vector<std::string> Volumes::UsablePaths() const {
  std::vector<std::string> paths;
  for (size_t i = 0; i < disks_.size(); ++i) {
    if (directories_->usable(i)) paths.push_back(disks_[i].path);
  }
  return paths;
}

std::vector<log::Volume> Volumes::List() {
  std::vector<log::Volume> volumes;
  for (size_t i = 0; i < disks_.size(); ++i) {
    Disk& one = disks_[i];
    volumes.insert(i == directories_->first() ? volumes.begin() : volumes.end(),
                   log::Volume{.path = one.path,
                               .files = &one.files,
                               .syncs = one.syncs.get(),
                               .worker = &one.worker,
                               .reads = &one.reads,
                               .guard = &one.files,
                               .verify = [this, i] { return directories_->Verify(i); },
                               .wal = one.wal,
                               .parallel_for = ForEachOnThreads,
                               .id = [this, i] { return directories_->IdOf(i); }});
  }
  return volumes;
}

void Volumes::BindLoopThread() {
  for (Disk& one : disks_) one.files.BindLoopThread();
}

void Volumes::StopWorkers() {
  for (Disk& one : disks_) {
    one.files.SetRemovalsUrgent(true);
    one.worker.Stop();
    one.reads.Stop();
  }
}

}  // namespace synod::broker::server
