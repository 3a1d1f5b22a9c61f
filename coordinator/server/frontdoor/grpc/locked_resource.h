// A SharedResource that gRPC's threads take from (L14).
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/server/service/shared_resource.h"

namespace synod::frontdoor {

// Any thread.
class LockedResource {
  struct Releaser {
    LockedResource* resource;
    void operator()(service::SharedResource::Share* share) const;
  };

 public:
  // Gives its amount back when it is destroyed, which must be before the resource is.
  using Grant = std::unique_ptr<service::SharedResource::Share, Releaser>;

  // `name` must be a constant.
  LockedResource(std::string_view name, uint64_t capacity) : resource_(&clock_, name, capacity) {}

  // Null: there is no room for this address.
  Grant Take(std::string_view address, uint64_t amount);
  service::ResourceStatus Status() const;

 private:
  SystemClock clock_;
  mutable absl::Mutex mutex_;
  service::SharedResource resource_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace synod::frontdoor
