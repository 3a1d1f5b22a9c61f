// Kafka's quotas: their names, their values and whom they apply to.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/cluster_image.h"

namespace synod::broker::users {

inline constexpr char kRequestPercentage[] = "request_percentage";
inline constexpr char kMutationRate[] = "controller_mutation_rate";
inline constexpr char kConnectionRate[] = "connection_creation_rate";
// The keys of addresses in ClusterImage::client_configs begin with it.
inline constexpr std::string_view kAddressEntityPrefix = "ips/";

bool IsQuotaKey(std::string_view key, bool of_address);
// A stored value. nullopt: it is not valid for this quota.
std::optional<double> ParseQuota(std::string_view key, std::string_view text);
// connection_creation_rate by canonical address, with the default under "".
std::map<std::string, double> ConnectionRates(const cluster::ClusterImage& image);

}  // namespace synod::broker::users
