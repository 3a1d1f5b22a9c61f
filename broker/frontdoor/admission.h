// Counts the connections that have not authenticated yet, and limits them (A12).
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace synod::broker::frontdoor {

struct AdmissionLimits {
  absl::Duration timeout = absl::Seconds(10);  // synod.authentication.timeout.ms: for TLS and SASL together
  size_t total_max = 4096;                     // synod.max.unauthenticated.connections
  size_t per_address_max = 2048;               // synod.max.unauthenticated.connections.per.ip
};

// Loop only. Held by shared_ptr, because its tickets may outlive the listeners.
class Admission : public std::enable_shared_from_this<Admission> {
 public:
  // No real token is larger. Only a few connections at a time may send more, which bounds the memory of all.
  static constexpr size_t kSmallFrameBytes = 64 << 10;
  static constexpr size_t kMaxLargeSenders = 32;

  // One connection's place. Destroyed when the connection has authenticated or ended.
  class Ticket {
   public:
    Ticket(std::shared_ptr<Admission> admission, std::string address)
        : admission_(std::move(admission)), address_(std::move(address)) {}
    ~Ticket();
    Ticket(const Ticket&) = delete;

    // Whether the connection may receive a frame of this size now.
    bool MayReceive(size_t bytes);

   private:
    const std::shared_ptr<Admission> admission_;
    const std::string address_;
    bool large_ = false;
  };

  explicit Admission(AdmissionLimits limits) : limits_(limits) {}

  // ResourceExhausted names the limit that is reached.
  absl::StatusOr<std::unique_ptr<Ticket>> Admit(const std::string& address);
  size_t size() const { return total_; }

 private:
  const AdmissionLimits limits_;
  size_t total_ = 0;
  size_t large_senders_ = 0;
  std::map<std::string, size_t> by_address_;  // without zeros
};

}  // namespace synod::broker::frontdoor
