#include "broker/tools/client/registration.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "broker/cluster/znode_codec.h"

namespace synod::kafka {

std::vector<broker::cluster::Endpoint> ListenersOf(const std::string& registration) {
  return broker::cluster::DecodeBrokerLocation(registration).value_or(broker::cluster::BrokerInfo()).endpoints;
}

std::optional<std::string> ClientAddress(const std::string& registration, const ListenerChoice& choice) {
  std::vector<broker::cluster::Endpoint> listeners = ListenersOf(registration);
  if (choice.protocol != "PLAINTEXT" && !listeners.empty())
    std::rotate(listeners.begin(), listeners.begin() + 1, listeners.end());
  for (const broker::cluster::Endpoint& listener : listeners) {
    if (listener.protocol == choice.protocol &&
        (choice.name.empty() || absl::EqualsIgnoreCase(listener.listener, choice.name)))
      return broker::cluster::AddressOf(listener);
  }
  return std::nullopt;
}

}  // namespace synod::kafka
