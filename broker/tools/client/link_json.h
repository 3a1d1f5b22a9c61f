// What `synod link describe` and the console show of links: the schemas LinkSummary and Link of openapi.yaml. It comes
// from the znodes alone. A lag that is not known is null, and one that may be higher has "lag_complete": false.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "broker/tools/client/link_state.h"

namespace synod::kafka {

struct LinkQuery {
  std::string link;
  std::vector<std::string> topics = {};   // empty: all
  std::optional<std::string> group = {};  // nullopt: all
  bool partitions = false, groups = false;
  bool offsets = false;  // of those groups
};

// An array.
absl::StatusOr<nlohmann::ordered_json> LinkSummariesJson(const ChildReader& children);
// NotFound: there is no such link, or it knows nothing of one of the topics.
absl::StatusOr<nlohmann::ordered_json> LinkJson(const ChildReader& children, const LinkQuery& query);

}  // namespace synod::kafka
