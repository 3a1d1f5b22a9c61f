#include "broker/log/sync_queue.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "absl/container/btree_map.h"
#include "broker/log/shortage.h"
#include "coordinator/base/check.h"

namespace synod::broker::log {

SyncQueue::SyncQueue(storage::SyncRunner* runner, LogFiles* files, Executor* loop,
                     absl::AnyInvocable<void(absl::Status)> on_fatal)
    : runner_(runner), log_files_(files), loop_(loop), on_fatal_(std::move(on_fatal)) {}

void SyncQueue::Sync(PartitionLog* log, absl::AnyInvocable<void()> done) {
  const auto [place, fresh] = place_.emplace(log, waiting_.size());
  if (fresh) waiting_.push_back({log, {}, {}});
  if (done) waiting_[place->second].done.push_back(std::move(done));
  BeginRounds();
}

void SyncQueue::Forget(PartitionLog* log) {
  place_.erase(log);
  syncing_.erase(log);
  const auto forget = [log](std::vector<Entry>* entries) {
    for (Entry& entry : *entries) {
      if (entry.log != log) continue;
      entry.forgotten->store(true);
      entry = Entry();
    }
  };
  forget(&waiting_);
  for (Round& round : running_) forget(&round);
}

void SyncQueue::Resume() {
  running_.clear();
  failed_ = false;
  ++resumptions_;
}

void SyncQueue::BeginRounds() {
  while (!failed_ && running_.size() < kRoundsAtOnce) {
    Round round = TakeShare();
    if (round.empty()) return;
    running_.push_back(std::move(round));
    Run(std::prev(running_.end()));
  }
}

// Of those that can begin, so many that all fit into as many rounds as run at once. Each log may hold a
// descriptor: all rounds together hold at most half as many as the cache of open files.
SyncQueue::Round SyncQueue::TakeShare() {
  const auto can_begin = [this](const Entry& entry) { return entry.log != nullptr && !syncing_.contains(entry.log); };
  const auto ready = static_cast<size_t>(std::count_if(waiting_.begin(), waiting_.end(), can_begin));
  const size_t most = std::max<size_t>(log_files_->max_open() / (2 * kRoundsAtOnce), 1);
  const size_t share = std::min((ready + kRoundsAtOnce - 1) / kRoundsAtOnce, most);
  Round round;
  if (share == 0) return round;
  std::vector<Entry> later;
  place_.clear();
  for (Entry& entry : waiting_) {
    if (entry.log == nullptr) continue;
    if (round.size() < share && can_begin(entry)) {
      syncing_.insert(entry.log);
      round.push_back(std::move(entry));
    } else {
      place_.emplace(entry.log, later.size());
      later.push_back(std::move(entry));
    }
  }
  waiting_ = std::move(later);
  return round;
}

void SyncQueue::Run(std::list<Round>::iterator round) {
  std::vector<absl::AnyInvocable<absl::Status()>> works;
  // Many partitions share their parent.
  absl::btree_map<std::string, std::shared_ptr<std::atomic<bool>>> directories;
  storage::FileSystem* const file_system = log_files_->file_system();
  // The runner reports only the first error, so a missing descriptor must not count as one: it could hide a failed
  // sync.
  const auto no_descriptor = std::make_shared<std::atomic<bool>>(false);
  const auto unless_deferred = [no_descriptor](const absl::Status& status) {
    if (!storage::IsOutOfDescriptors(status)) return AsFatal(status);
    no_descriptor->store(true);
    return absl::OkStatus();
  };
  bool all_begun = true;
  for (Entry& entry : *round) {
    if (entry.log == nullptr) continue;
    if (!entry.begun) {
      absl::StatusOr<PartitionLog::SyncWork> work = entry.log->BeginSync();
      if (!work.ok() && !IsShortage(work.status())) return Fail(work.status());
      entry.begun = work.ok();
      all_begun = all_begun && work.ok();
      if (work.ok()) entry.work = *std::move(work);
    }
    for (const std::string& directory : entry.work.directories) directories.emplace(directory, entry.forgotten);
    // These are synced by the first attempt, and their descriptors are free for the second.
    for (const std::shared_ptr<storage::File>& file : std::exchange(entry.work.files, {})) {
      works.push_back([file] { return AsFatal(file->Sync()); });
    }
    for (const std::string& path : entry.work.paths) {
      works.push_back([file_system, path, unless_deferred] { return unless_deferred(SyncPath(file_system, path)); });
    }
  }
  files_ += works.size();
  if (!works.empty()) ++rounds_;
  for (const auto& [directory, forgotten] : directories) {
    works.push_back([file_system, directory = directory, forgotten = forgotten, unless_deferred] {
      absl::Status status = unless_deferred(file_system->SyncDirectory(directory));
      return absl::IsNotFound(status) && forgotten->load() ? absl::OkStatus() : status;
    });
  }
  runner_->RunAll(std::move(works), [this, round, all_begun, no_descriptor](absl::Status status) {
    if (no_descriptor->load()) log_files_->OnOutOfDescriptors();
    Finish(round, std::move(status), !all_begun || no_descriptor->load());
  });
}

void SyncQueue::Finish(std::list<Round>::iterator round, absl::Status status, bool incomplete) {
  if (failed_) return;
  if (!status.ok()) return Fail(std::move(status));
  if (incomplete) {
    return loop_->PostAfter(kShortagePause, scope_.Bind([this, round, resumptions = resumptions_] {
      if (!failed_ && resumptions == resumptions_) Run(round);
    }));
  }
  for (Entry& entry : *round) {
    if (entry.log == nullptr) continue;
    syncing_.erase(entry.log);
    if (absl::Status finished = entry.log->FinishSync(entry.work); !finished.ok()) return Fail(std::move(finished));
  }
  // Whoever is told may call Sync and Forget, also for logs that are told after it.
  for (size_t i = 0; i < round->size(); ++i) {
    for (absl::AnyInvocable<void()>& tell : std::exchange((*round)[i].done, {})) {
      if ((*round)[i].log != nullptr) tell();
    }
  }
  running_.erase(round);
  BeginRounds();
}

void SyncQueue::Fail(absl::Status status) {
  if (failed_) return;
  failed_ = true;
  on_fatal_(std::move(status));
}

void SyncQueue::CheckInvariants() const {
  size_t waiting = 0;
  for (size_t i = 0; i < waiting_.size(); ++i) {
    PartitionLog* const log = waiting_[i].log;
    if (log == nullptr) continue;
    ++waiting;
    SYNOD_CHECK(place_.contains(log) && place_.at(log) == i);
  }
  SYNOD_CHECK_EQ(waiting, place_.size());
  SYNOD_CHECK_LE(running_.size(), kRoundsAtOnce);
  if (failed_) return;  // a round may have ended halfway
  size_t running = 0;
  for (const Round& round : running_) {
    for (const Entry& entry : round) {
      if (entry.log == nullptr) continue;
      ++running;
      SYNOD_CHECK(syncing_.contains(entry.log));
    }
  }
  SYNOD_CHECK_EQ(running, syncing_.size()) << "a log is in two rounds, or in none";
}

}  // namespace synod::broker::log
