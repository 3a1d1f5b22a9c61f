#include "broker/users/quota_table.h"

#include <initializer_list>

#include "absl/hash/hash.h"

namespace synod::broker::users {

void QuotaTable::Set(const auth::KafkaEntity& entity, std::optional<double> rate) {
  auto& of_user = rates_[entity.user];
  if (rate) {
    of_user[entity.client] = *rate;
  } else {
    of_user.erase(entity.client);
  }
  if (of_user.empty()) rates_.erase(entity.user);
}

std::optional<Quota> QuotaTable::Find(std::string_view user, std::string_view client_id) const {
  // No entity has the empty name, so only defaults apply to it.
  const auto node = [](std::string_view name) { return name.empty() ? "%" : auth::EntityNode(name); };
  const std::string user_node = node(user);
  const std::string client_node = node(client_id);
  using Parts = std::initializer_list<std::string_view>;
  for (const std::string_view user_part : Parts{user_node, auth::kDefaultEntity, ""}) {
    const auto of_user = rates_.find(user_part);
    if (of_user == rates_.end()) continue;
    for (const std::string_view client_part : Parts{client_node, auth::kDefaultEntity, ""}) {
      const auto rate = of_user->second.find(client_part);
      if (rate == of_user->second.end()) continue;
      // A hash, because a client id may have 32 KB.
      const std::string sharers = (user_part.empty() ? "" : user_node) + "/" + (client_part.empty() ? "" : client_node);
      return Quota{rate->second, absl::Hash<std::string>()(sharers)};
    }
  }
  return std::nullopt;
}

}  // namespace synod::broker::users
