#include "broker/frontdoor/admission.h"

#include "absl/strings/str_cat.h"

namespace synod::broker::frontdoor {

absl::StatusOr<std::unique_ptr<Admission::Ticket>> Admission::Admit(const std::string& address) {
  const auto found = by_address_.find(address);
  if (found != by_address_.end() && found->second >= limits_.per_address_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat(found->second,
                     " connections from this address have not authenticated yet; raise "
                     "synod.max.unauthenticated.connections.per.ip or the limit on open files (ulimit -n)"));
  }
  if (total_ >= limits_.total_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat(total_,
                     " connections have not authenticated yet; raise synod.max.unauthenticated.connections or the "
                     "limit on open files (ulimit -n)"));
  }
  ++total_;
  ++by_address_[address];
  return std::make_unique<Ticket>(shared_from_this(), address);
}

Admission::Ticket::~Ticket() {
  --admission_->total_;
  if (large_) --admission_->large_senders_;
  const auto found = admission_->by_address_.find(address_);
  if (--found->second == 0) admission_->by_address_.erase(found);
}

bool Admission::Ticket::MayReceive(size_t bytes) {
  if (bytes <= kSmallFrameBytes || large_) return true;
  if (admission_->large_senders_ == kMaxLargeSenders) return false;
  ++admission_->large_senders_;
  large_ = true;
  return true;
}

}  // namespace synod::broker::frontdoor
