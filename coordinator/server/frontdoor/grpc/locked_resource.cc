#include "coordinator/server/frontdoor/grpc/locked_resource.h"

namespace synod::frontdoor {

using service::SharedResource;

void LockedResource::Releaser::operator()(SharedResource::Share* share) const {
  const absl::MutexLock lock(&resource->mutex_);
  delete share;
}

LockedResource::Grant LockedResource::Take(std::string_view address, uint64_t amount) {
  const absl::MutexLock lock(&mutex_);
  auto share = std::make_unique<SharedResource::Share>(resource_, address);
  const bool has_room = resource_.HasRoom(*share, SharedResource::Claim::kAddress, amount);
  share->Set(amount);
  if (has_room) return Grant(share.release(), {this});
  resource_.CountRefusal();
  return Grant(nullptr, {this});
}

service::ResourceStatus LockedResource::Status() const {
  const absl::MutexLock lock(&mutex_);
  return resource_.Status();
}

}  // namespace synod::frontdoor
