// Limits the sessions that have not authenticated yet, on a server that requires authentication (A12).
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "coordinator/server/service/shared_resource.h"

namespace synod::service {

// One per protocol. Loop only.
//
// A session outlives its connection. So a listener keeps the slot of a client that leaves without having authenticated
// until the session has timed out.
class LoginSlots {
 public:
  // The slot is free again when the last copy is destroyed, which may be after the LoginSlots.
  using Slot = std::shared_ptr<void>;

  static constexpr size_t kPerAddressMax = 512;
  static constexpr size_t kTotalMax = 8192;

  // Null: a limit is reached, or the slots run short and this address holds many (L14).
  Slot Take(const std::string& address) {
    const auto known = counts_->by_address.find(address);
    const size_t held = known == counts_->by_address.end() ? 0 : known->second;
    if (held >= kPerAddressMax || counts_->total + SharedResource::Headroom(kTotalMax, held) >= kTotalMax)
      return nullptr;
    return std::make_shared<Holder>(counts_, address);
  }

 private:
  struct Counts {
    size_t total = 0;
    std::map<std::string, size_t> by_address;
  };

  class Holder {
   public:
    Holder(std::shared_ptr<Counts> counts, std::string address)
        : counts_(std::move(counts)), address_(std::move(address)) {
      ++counts_->total;
      ++counts_->by_address[address_];
    }
    Holder(const Holder&) = delete;
    ~Holder() {
      --counts_->total;
      if (--counts_->by_address[address_] == 0) counts_->by_address.erase(address_);
    }

   private:
    const std::shared_ptr<Counts> counts_;
    const std::string address_;
  };

  std::shared_ptr<Counts> counts_ = std::make_shared<Counts>();
};

}  // namespace synod::service
