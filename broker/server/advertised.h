// Whether the address that clients are told leads here: the most frequent mistake of who sets up a broker, and the
// clients' errors do not name it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::server {

// Does what a client does: connects, and asks for the settings of `broker`, which no other one gives. Nullopt: it is
// this broker. Otherwise a sentence for people. Takes as long as `within`, and as the look-up of a name takes: for a
// thread beside the loop, which must run. The broker's own image must show it already.
std::optional<std::string> ProblemOfAdvertised(const cluster::Endpoint& endpoint, BrokerId broker,
                                               absl::Duration within);
// Logs the problem of each endpoint that needs no credentials.
void LogProblemsOfAdvertised(const std::vector<cluster::Endpoint>& endpoints, BrokerId broker);

}  // namespace synod::broker::server
