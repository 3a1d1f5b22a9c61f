// Turns the security settings into what the listeners and the connections to other brokers use.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/frontdoor/listener.h"
#include "broker/peers/peer_fetches.h"
#include "broker/server/config.h"

namespace synod::auth {
class ScramUsers;
}  // namespace synod::auth
namespace synod::tls {
class Reloader;
}  // namespace synod::tls

namespace synod::broker::server {

struct ListenerSecurity {
  std::vector<frontdoor::ListenerAddress> listeners;  // all of them, the inter-broker listener first
  peers::PeerSecurity peers;
};

// Reads the key stores, the JAAS file and the keytabs. The error names the listener, the
// key and what is wrong.
absl::StatusOr<ListenerSecurity> LoadListenerSecurity(const BrokerConfig& config, tls::Reloader* reloader,
                                                      std::shared_ptr<const auth::ScramUsers> scram_users);
// The same checks, without a thread or a socket. Returns the warnings that a start would log.
absl::StatusOr<std::vector<std::string>> CheckListenerSecurity(const BrokerConfig& config);

// Where a broker whose inter-broker endpoint is `own` connects to `peer`: as in Kafka, the endpoint of the same
// listener. Never one with another protocol. Nullopt, with a warning, if there is none.
std::optional<peers::PeerFetches::Address> InterBrokerAddress(const cluster::Endpoint& own,
                                                              const cluster::BrokerInfo& peer);

}  // namespace synod::broker::server
