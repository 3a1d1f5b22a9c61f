// The groups that one broker coordinates.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

// The values of a consumer's group.protocol.
inline constexpr char kClassicProtocol[] = "classic";
inline constexpr char kConsumerProtocol[] = "consumer";

struct ListedGroup {
  std::string state;
  std::string protocol_type;  // "consumer", "connect"; empty: it never had members
  std::string group_protocol;
};
using ListedGroups = std::map<std::string, ListedGroup>;  // by name

// Aborted: the broker cannot list all of them now. Other errors are those of KafkaConnection::Exchange.
absl::StatusOr<ListedGroups> ListGroups(KafkaConnection& connection);

}  // namespace synod::kafka
