// Divides something of limited size among clients, so that none of them can lock the others out (L14).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/ids.h"

namespace synod::service {

// For operators.
struct ResourceStatus {
  std::string_view name;  // see inspect::DescribeSharedResource
  uint64_t used = 0;
  uint64_t capacity = 0;
  bool scarce = false;    // over 80 % are used, or somebody was refused in the last minute
  uint64_t refusals = 0;  // since the start
  // The address that holds the most, or that did at the last refusal if the use has fallen since. Empty: none.
  std::string largest_address;
  uint64_t largest_amount = 0;
  SessionId largest_session;  // of that address, for a scarce watch_bytes; otherwise 0
};

// The last eighth of the capacity is a reserve. It serves a holder only while 16 times what the holder has stays free,
// so the largest holders are refused first and each takes a small part of what is left. The holder is the client's
// address, which covers any number of sessions and identities. Half of the reserve also serves the small sessions of a
// large address, because unrelated applications can share a host.
//
// Loop only. Invariant: the amount of an address is the sum of its Shares, and the total is the sum of all addresses.
class SharedResource {
  struct Account {
    uint64_t amount = 0;
    size_t shares = 0;
  };
  using Accounts = std::map<std::string, Account, std::less<>>;

 public:
  // What one session, stream or call holds. Gives it back when destroyed, which must be before the resource is.
  class Share {
   public:
    Share(SharedResource& resource, std::string_view address);
    ~Share();
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    uint64_t amount() const { return amount_; }
    void Set(uint64_t amount) {
      account_->second.amount += amount - amount_;
      resource_.total_ += amount - amount_;
      amount_ = amount;
      if (resource_.overdraft_ != 0) resource_.RepayOverdraft();
    }

   private:
    friend class SharedResource;
    SharedResource& resource_;
    Accounts::iterator account_;
    uint64_t amount_ = 0;
  };

  // Who asks for more.
  enum class Claim : uint8_t {
    kAddress,  // the address as a whole, because a Share is only one of the things that are counted
    kSession,  // the session whose Share it is
  };

  // How much must stay free after a holder of `held` has got more. For listeners that keep their own counts.
  static constexpr uint64_t Headroom(uint64_t capacity, uint64_t held) {
    return std::min(capacity / kReserveDivisor, kSmallFactor * held);
  }

  // `name` must be a constant.
  SharedResource(const Clock* clock, std::string_view name, uint64_t capacity)
      : clock_(clock), name_(name), capacity_(capacity) {}
  SharedResource(const SharedResource&) = delete;
  SharedResource& operator=(const SharedResource&) = delete;

  // Whether the share may grow by `amount`.
  bool HasRoom(const Share& share, Claim claim, uint64_t amount) const {
    return used() + amount + capacity_ / kReserveDivisor <= capacity_ || ReserveHasRoom(share, claim, amount);
  }
  // Whether the address would be granted what the share holds, if it asked for that now.
  bool HasRoomFor(const Share& share) const {
    return used() + Headroom(capacity_, share.account_->second.amount - share.amount_) <= capacity_ + overdraft_;
  }
  // Makes room for what a client held before it reconnected, beyond the capacity if need be, so that it takes nothing
  // from the reserve. False: the resource would exceed twice its capacity, and the reserve does not serve this share.
  bool MakeRoom(const Share& share, uint64_t amount);
  // Also remembers the largest holder, because the resource may be full for only a moment.
  void CountRefusal();

  // What several shares hold in common, and the total therefore counts more than once. Set it before the shares.
  void set_overlap(uint64_t overlap) { overlap_ = overlap; }
  std::string_view name() const { return name_; }
  uint64_t used() const { return total_ - overlap_; }
  uint64_t total() const { return total_; }
  uint64_t capacity() const { return capacity_; }
  // Visits every address.
  ResourceStatus Status() const;
  void CheckInvariants() const;

 private:
  static constexpr uint64_t kReserveDivisor = 8;
  static constexpr uint64_t kSmallFactor = 16;

  uint64_t unreserved() const { return capacity_ - capacity_ / kReserveDivisor; }
  bool ReserveHasRoom(const Share& share, Claim claim, uint64_t amount) const;
  ResourceStatus PresentStatus() const;
  void RepayOverdraft() { overdraft_ = std::min(overdraft_, used() - std::min(used(), unreserved())); }

  const Clock* const clock_;
  const std::string_view name_;
  const uint64_t capacity_;
  Accounts accounts_;
  uint64_t total_ = 0;
  uint64_t overlap_ = 0;
  uint64_t overdraft_ = 0;  // what MakeRoom has added to the capacity; it falls with the use
  uint64_t refusals_ = 0;
  ResourceStatus at_refusal_;
  absl::Duration refused_at_ = -absl::InfiniteDuration();
};

}  // namespace synod::service
