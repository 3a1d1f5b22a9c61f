// Limits the number and the rate of connections: of the broker, of each listener and of each address. Reads no clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/holdings.h"
#include "broker/model/token_buckets.h"

namespace synod::broker::frontdoor {

// Addresses are in the form of access::CanonicalAddress.
struct ConnectionPolicy {
  struct Limits {
    size_t connections = INT32_MAX;   // max.connections
    std::optional<double> rate = {};  // max.connection.creation.rate
  };
  Limits broker;
  std::map<std::string, Limits> listeners;
  size_t per_address = INT32_MAX;               // max.connections.per.ip
  std::map<std::string, size_t> overrides;      // max.connections.per.ip.overrides
  std::map<std::string, double> address_rates;  // connection_creation_rate; the default is under ""
};

// Loop only. Held by shared_ptr, because places may outlive the listeners.
class ConnectionQuotas : public std::enable_shared_from_this<ConnectionQuotas> {
 public:
  // A connection that would have to wait longer for a rate is refused.
  static constexpr absl::Duration kDelayMax = absl::Seconds(1);

  // The connection counts until the last copy is destroyed.
  using Place = std::shared_ptr<void>;
  struct Grant {
    Place place;
    absl::Duration delay;  // before the connection is served
  };

  // Rates are averaged over `window`. The process may have so many `descriptors`.
  explicit ConnectionQuotas(absl::Duration window, size_t descriptors = SIZE_MAX)
      : descriptors_(descriptors), rates_(window), address_rates_(window) {}

  // Open connections are not affected.
  void SetPolicy(ConnectionPolicy policy) { policy_ = std::move(policy); }
  // ResourceExhausted names the limit. A refused connection uses up nothing. A listener that is only `for_brokers` is
  // exempt from the policy's limits of the whole broker, so that clients cannot stop replication. On the others, the
  // last ninth of the broker's and the listener's connections is a reserve for addresses that hold few (B53).
  absl::StatusOr<Grant> Admit(const std::string& listener, bool for_brokers, const std::string& address,
                              absl::Duration now);
  size_t size() const { return by_address_.total(); }
  // The address with the most connections if the broker or a listener has few left, and otherwise empty.
  std::string LargestIfShort() const;

 private:
  size_t LimitOfBroker(bool for_brokers) const;

  const size_t descriptors_;
  ConnectionPolicy policy_;
  std::map<std::string, Holdings> by_listener_;
  Holdings by_address_;
  TokenBuckets rates_;  // by listener; the broker's is under ""
  TokenBuckets address_rates_;
};

}  // namespace synod::broker::frontdoor
