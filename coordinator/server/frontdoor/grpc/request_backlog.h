// Flow control for a Session stream: requests that were read but not yet submitted to the service.
#pragma once

#include <cstddef>
#include <vector>

#include "absl/types/span.h"
#include "coordinator/server/service/request.h"

namespace synod::frontdoor {

// The size of a reply is unknown until it exists, and reads that wait in the service (behind a write or a read barrier)
// are all answered at once. So requests are released a few reads at a time, and the number of unanswered reads is
// limited by a window that grows while replies are small and shrinks when they are large. Pure.
class RequestBacklog {
 public:
  // The window aims to keep the replies to all unanswered reads within `reply_budget_bytes`.
  explicit RequestBacklog(size_t reply_budget_bytes) : reply_budget_bytes_(reply_budget_bytes) {}

  void Add(std::vector<service::Request> requests);
  // The next requests, in order; valid until Add or ReleaseTaken. Empty: there are none, or the window is full.
  absl::Span<service::Request> TakeSlice();
  // Frees the memory of requests that were taken.
  void ReleaseTaken();
  // A request that was taken has been answered.
  void OnReply(bool read, size_t bytes);

  size_t size() const { return requests_.size() - taken_; }
  // What the requests that are not taken hold on the heap.
  size_t bytes() const { return bytes_; }
  // Every request that was added has been answered.
  bool idle() const { return size() == 0 && unanswered_ == 0; }

 private:
  const size_t reply_budget_bytes_;
  std::vector<service::Request> requests_;
  size_t taken_ = 0;  // of requests_
  size_t bytes_ = 0;
  size_t unanswered_ = 0;
  size_t unanswered_reads_ = 0;
  size_t read_window_ = 8;
};

}  // namespace synod::frontdoor
