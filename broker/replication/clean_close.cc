#include "broker/replication/clean_close.h"

#include <utility>

namespace synod::broker::replication {

void CleanClose::Start(absl::AnyInvocable<void(absl::Status)> done) {
  on_closed_ = std::move(done);
  for (const auto& directory : *parts_.directories) directory->Stop();
  closing_.insert(nullptr);
  parts_.for_each([this](Partition* partition) {
    partition->Rest();
    if (partition->directory()->slow()) return;  // it is not waited for, and the next start recovers its logs
    partition->log()->WantCheckpoint();
    closing_.insert(partition);
    partition->Sync([this, partition] { StopWaitingFor(partition); });
  });
  StopWaitingFor(nullptr);
}

void CleanClose::StopWaitingFor(const Partition* partition) {
  if (closing_.erase(partition) == 0 || !closing_.empty()) return;
  parts_.deadlines->After(absl::ZeroDuration(), [this] { std::exchange(on_closed_, nullptr)(CloseLogs()); });
}

absl::Status CleanClose::CloseLogs() {
  parts_.for_each([](Partition* partition) { partition->Retire(); });
  absl::Status first_error;
  for (const auto& directory : *parts_.directories) {
    if (!directory->is_open() || directory->slow()) continue;
    absl::Status status;
    parts_.for_each([&](Partition* partition) {
      if (status.ok() && partition->directory() == directory.get()) status = partition->log()->CloseCleanly();
    });
    if (status.ok()) status = directory->syncs()->CloseWal(directory->path());
    if (status.ok() && parts_.none_postponed()) status = directory->MarkClean();
    first_error.Update(status);
  }
  return first_error;
}

}  // namespace synod::broker::replication
