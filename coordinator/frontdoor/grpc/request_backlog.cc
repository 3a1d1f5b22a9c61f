#include "coordinator/frontdoor/grpc/request_backlog.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace synod::frontdoor {
namespace {

constexpr size_t kReadsPerSlice = 4;

// The size limit of one znode does not bound these replies.
bool MayHaveHugeReply(const service::Operation& operation) {
  return std::holds_alternative<service::GetChildren>(operation) ||
         std::holds_alternative<service::MultiRead>(operation);
}

}  // namespace

void RequestBacklog::Add(service::Request request) { waiting_.push_back(std::move(request)); }

bool RequestBacklog::TakeSlice(std::vector<service::Request>* slice) {
  slice->clear();
  for (size_t reads = 0; !waiting_.empty() && reads < kReadsPerSlice; waiting_.pop_front()) {
    service::Request& request = waiting_.front();
    if (request.sequence == Sequence(0)) {
      if (unanswered_reads_ >= read_window_) break;
      ++unanswered_reads_;
      reads += MayHaveHugeReply(request.operation) ? kReadsPerSlice : 1;
    }
    ++unanswered_;
    slice->push_back(std::move(request));
  }
  return !slice->empty();
}

void RequestBacklog::OnReply(bool read, size_t bytes) {
  --unanswered_;
  if (!read) return;
  --unanswered_reads_;
  read_window_ = std::clamp<size_t>(reply_budget_bytes_ / std::max<size_t>(bytes, 1), 1, read_window_ + 1);
}

}  // namespace synod::frontdoor
