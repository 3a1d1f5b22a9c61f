// Which byte rate applies to a client, by Kafka's precedence.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "coordinator/runtime/auth/kafka_entity.h"

namespace synod::broker::users {

struct Quota {
  double rate = 0;     // bytes per second
  uint64_t meter = 0;  // the same for all clients that share the rate
};

// The rates of one direction.
class QuotaTable {
 public:
  // nullopt removes it.
  void Set(const auth::KafkaEntity& entity, std::optional<double> rate);
  bool empty() const { return rates_.empty(); }
  // The user's own entries, then the default user's, then those without a user. Among each: the client id's own, the
  // default client id's, then the one without a client id.
  std::optional<Quota> Find(std::string_view user, std::string_view client_id) const;

 private:
  std::map<std::string, std::map<std::string, double, std::less<>>, std::less<>> rates_;  // by the entity's two parts
};

}  // namespace synod::broker::users
