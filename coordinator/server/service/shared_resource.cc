#include "coordinator/server/service/shared_resource.h"

#include "coordinator/base/check.h"

namespace synod::service {

SharedResource::Share::Share(SharedResource& resource, std::string_view address)
    : resource_(resource), account_(resource.accounts_.find(address)) {
  if (account_ == resource_.accounts_.end()) account_ = resource_.accounts_.emplace(address, Account{}).first;
  ++account_->second.shares;
}

SharedResource::Share::~Share() {
  Set(0);
  if (--account_->second.shares == 0) resource_.accounts_.erase(account_);
}

bool SharedResource::ReserveHasRoom(const Share& share, Claim claim, uint64_t amount) const {
  uint64_t headroom = Headroom(capacity_, share.account_->second.amount);
  if (claim == Claim::kSession) {
    headroom = std::min(headroom, capacity_ / kReserveDivisor / 2 + Headroom(capacity_, share.amount_));
  }
  return used() + amount + headroom <= capacity_ + overdraft_;
}

bool SharedResource::MakeRoom(const Share& share, uint64_t amount) {
  const uint64_t unreserved_left = unreserved() - std::min(unreserved(), used());
  const uint64_t needed = amount - std::min(amount, unreserved_left);
  if (overdraft_ + needed > capacity_) return ReserveHasRoom(share, Claim::kSession, amount);
  overdraft_ += needed;
  return true;
}

void SharedResource::CountRefusal() {
  ++refusals_;
  // The search visits every address, so a flood of refusals repeats it only once a second.
  if (clock_->Monotonic() - refused_at_ < absl::Seconds(1)) return;
  refused_at_ = clock_->Monotonic();
  at_refusal_ = PresentStatus();
}

ResourceStatus SharedResource::Status() const {
  ResourceStatus status = PresentStatus();
  if (!status.scarce && clock_->Monotonic() - refused_at_ < absl::Minutes(1)) {
    status.scarce = true;
    status.largest_address = at_refusal_.largest_address;
    status.largest_amount = at_refusal_.largest_amount;
  }
  return status;
}

ResourceStatus SharedResource::PresentStatus() const {
  ResourceStatus status;
  status.name = name_;
  status.used = used();
  status.capacity = capacity_;
  status.scarce = used() > capacity_ - capacity_ / 5;
  status.refusals = refusals_;
  for (const auto& [address, account] : accounts_) {
    if (account.amount <= status.largest_amount) continue;
    status.largest_address = address;
    status.largest_amount = account.amount;
  }
  return status;
}

void SharedResource::CheckInvariants() const {
  uint64_t total = 0;
  for (const auto& [address, account] : accounts_) {
    SYNOD_CHECK_GT(account.shares, 0u);
    total += account.amount;
  }
  SYNOD_CHECK_EQ(total, total_);
  SYNOD_CHECK_LE(overlap_, total_);
  SYNOD_CHECK_LE(overdraft_, capacity_);
}

}  // namespace synod::service
