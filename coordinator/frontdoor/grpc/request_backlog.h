// Flow control for a Session stream: requests that were read but not yet submitted to the service.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "coordinator/service/request.h"

namespace synod::frontdoor {

// The size of a reply is unknown until it exists, and reads that wait in the service (behind a write or a read barrier)
// are all answered at once. So requests are released a few reads at a time, and the number of unanswered reads is
// limited by a window that grows while replies are small and shrinks when they are large. Pure.
class RequestBacklog {
 public:
  // The window aims to keep the replies to all unanswered reads within `reply_budget_bytes`.
  explicit RequestBacklog(size_t reply_budget_bytes) : reply_budget_bytes_(reply_budget_bytes) {}

  void Add(service::Request request);
  // Replaces `slice` with the next requests, in order. False: there are none, or the window is full.
  bool TakeSlice(std::vector<service::Request>* slice);
  // A request that was taken has been answered.
  void OnReply(bool read, size_t bytes);

  size_t size() const { return waiting_.size(); }
  // Every request that was added has been answered.
  bool idle() const { return waiting_.empty() && unanswered_ == 0; }

 private:
  const size_t reply_budget_bytes_;
  std::deque<service::Request> waiting_;
  size_t unanswered_ = 0;
  size_t unanswered_reads_ = 0;
  size_t read_window_ = 8;
};

}  // namespace synod::frontdoor
