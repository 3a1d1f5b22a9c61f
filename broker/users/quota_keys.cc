#include "broker/users/quota_keys.h"

#include "broker/access/host_address.h"
#include "coordinator/runtime/auth/kafka_entity.h"

namespace synod::broker::users {

bool IsQuotaKey(std::string_view key, bool of_address) {
  if (of_address) return key == kConnectionRate;
  return key == auth::kProducerByteRate || key == auth::kConsumerByteRate || key == kRequestPercentage ||
         key == kMutationRate;
}

std::optional<double> ParseQuota(std::string_view key, std::string_view text) {
  // Kafka on ZooKeeper could store it, to shut an address out.
  if (key == kConnectionRate && text == "0") return 0;
  return auth::ParseByteRate(text);
}

std::map<std::string, double> ConnectionRates(const cluster::ClusterImage& image) {
  std::map<std::string, double> rates;
  const auto& configs = image.client_configs();
  for (auto at = configs.lower_bound(std::string(kAddressEntityPrefix));
       at != configs.end() && at->first.starts_with(kAddressEntityPrefix); ++at) {
    const std::string node = at->first.substr(kAddressEntityPrefix.size());
    const std::optional<std::string> address =
        node == auth::kDefaultEntity ? "" : access::CanonicalAddress(auth::EntityName(node).value_or(""));
    const auto text = at->second.find(kConnectionRate);
    if (!address || text == at->second.end()) continue;
    if (const std::optional<double> rate = ParseQuota(kConnectionRate, text->second)) rates[*address] = *rate;
  }
  return rates;
}

}  // namespace synod::broker::users
