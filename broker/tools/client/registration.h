// The JSON that a broker registers itself with, under /brokers/ids.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"

namespace synod::kafka {

// Empty if the registration is malformed.
std::vector<broker::cluster::Endpoint> ListenersOf(const std::string& registration);

struct ListenerChoice {
  std::string protocol = "PLAINTEXT";
  std::string name = {};  // empty: any with the protocol
};

// host:port of the chosen listener, from the JSON that a broker registers itself with. nullopt: it has none. A secured
// listener for clients is preferred to the one for the other brokers, which is the first.
std::optional<std::string> ClientAddress(const std::string& registration, const ListenerChoice& choice = {});

}  // namespace synod::kafka
