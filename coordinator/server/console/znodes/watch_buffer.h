// Carries a Watch stream's events from the loop to an HTTP thread.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/server/service/service.h"
#include "coordinator/server/service/watches/watch_stream.h"

namespace synod::console::znodes {

// When the buffer is full the service pauses the stream, and later continues from its event window. So a stalled reader
// costs kFullBytes and the events of one command, and the loop never waits for it.
//
// While the service refers to the buffer, the buffer keeps itself alive: until Close, or until the service ends the
// stream, which Service::Stop does at the latest.
class WatchBuffer final : public service::WatchStream, public std::enable_shared_from_this<WatchBuffer> {
 public:
  static constexpr size_t kFullBytes = 256 << 10;

  struct Batch {
    std::vector<service::WatchStreamEvent> events;
    std::optional<service::Cursor> cursor;  // nullopt: the service has sent nothing, not even a progress mark
    std::optional<service::WatchEnd> end;
    bool paused = false;  // the taker must have Resume called
  };

  explicit WatchBuffer(service::Service* service) : service_(service) {}

  // Loop thread. Resume and Close do nothing unless the stream is open.
  void Open(service::WatchStreamRequest request);
  void Resume();
  void Close();

  // Empties the buffer. Waits for `gather` unless it is full or the stream has ended, and then up to `timeout` for
  // anything to arrive. One thread, not the loop.
  Batch Take(absl::Duration gather, absl::Duration timeout);

 private:
  bool OnEvents(std::vector<service::WatchStreamEvent> events, service::Cursor cursor) override;
  void OnEnd(service::WatchEnd reason, service::Cursor oldest) override;

  // Loop thread.
  service::Service* const service_;
  service::WatchStreamId id_;
  std::shared_ptr<WatchBuffer> self_;  // set while the stream is open

  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  Batch batch_;
  size_t bytes_ = 0;
};

}  // namespace synod::console::znodes
