#include "broker/tools/client/list_groups.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/status_macros.h"

namespace synod::kafka {

absl::StatusOr<ListedGroups> ListGroups(KafkaConnection& connection) {
  namespace protocol = broker::protocol;
  constexpr int16_t kHasGroupTypes = 5;  // since release 0.3
  constexpr size_t kMaxBytes = 20 << 20;
  SYNOD_ASSIGN_OR_RETURN(const auto served, Call(connection, protocol::ApiVersionsRequest(), 0, kMaxBytes));
  int16_t version = 0;
  for (const auto& api : served.api_keys) {
    if (api.api_key == static_cast<int16_t>(protocol::ApiKey::kListGroups))
      version = std::clamp<int16_t>(api.max_version, 0, kHasGroupTypes);
  }
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, protocol::ListGroupsRequest(), version, kMaxBytes));
  if (response.error_code != 0)
    return absl::AbortedError(
        absl::StrCat("cannot list its groups now (error code ", response.error_code, "); try again"));
  ListedGroups groups;
  for (const auto& group : response.groups) {
    groups[group.group_id] = {group.group_state, group.protocol_type,
                              group.group_type.empty() ? kClassicProtocol : absl::AsciiStrToLower(group.group_type)};
  }
  return groups;
}

}  // namespace synod::kafka
