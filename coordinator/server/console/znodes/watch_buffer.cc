#include "coordinator/server/console/znodes/watch_buffer.h"

#include <utility>

namespace synod::console::znodes {

void WatchBuffer::Open(service::WatchStreamRequest request) {
  self_ = shared_from_this();
  id_ = service_->OpenWatch(this, std::move(request));
}

void WatchBuffer::Resume() {
  if (self_ != nullptr) service_->ResumeWatch(id_);
}

void WatchBuffer::Close() {
  if (const std::shared_ptr<WatchBuffer> self = std::exchange(self_, nullptr)) service_->CloseWatch(id_);
}

WatchBuffer::Batch WatchBuffer::Take(absl::Duration gather, absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, absl::ToChronoNanoseconds(gather), [this] { return batch_.paused || batch_.end; });
  changed_.wait_for(lock, absl::ToChronoNanoseconds(timeout), [this] { return batch_.cursor || batch_.end; });
  bytes_ = 0;
  return std::exchange(batch_, Batch());
}

bool WatchBuffer::OnEvents(std::vector<service::WatchStreamEvent> events, service::Cursor cursor) {
  const std::lock_guard lock(mutex_);
  for (service::WatchStreamEvent& event : events) {
    bytes_ += sizeof(event) + event.path.size();
    batch_.events.push_back(std::move(event));
  }
  batch_.paused = bytes_ >= kFullBytes;
  // Not for every command: waking a thread costs the loop a system call.
  if (!batch_.cursor || batch_.paused) changed_.notify_one();
  batch_.cursor = cursor;
  return !batch_.paused;
}

void WatchBuffer::OnEnd(service::WatchEnd reason, service::Cursor /*oldest*/) {
  const std::shared_ptr<WatchBuffer> self = std::exchange(self_, nullptr);  // may be the last owner; outlives the lock
  const std::lock_guard lock(mutex_);
  batch_.end = reason;
  changed_.notify_one();
}

}  // namespace synod::console::znodes
