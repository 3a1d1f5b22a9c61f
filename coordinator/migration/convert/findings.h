// What of ZooKeeper's state would not come along to Synod, or would behave differently there. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/migration/zkdata/image.h"

namespace synod::migration {

// The settings of the Synod ensemble that decide what its clients meet.
struct EnsembleSettings {
  bool enforce_quota = true;
  bool skip_acl = false;
  std::string server_lines = {};                   // as in /zookeeper/config
  std::vector<std::string> client_addresses = {};  // any that are known besides those of the lines
};

// The settings of the Synod servers that decide what they can take over.
struct TargetLimits {
  uint32_t min_session_timeout_ms = 0;
  uint32_t max_session_timeout_ms = UINT32_MAX;
  uint32_t max_data_bytes = UINT32_MAX;
  bool ttl_enabled = true;
  std::vector<std::string> acl_schemes;  // that clients can authenticate with; world, ip and digest are implied
  std::optional<EnsembleSettings> ensemble = {};  // without them, the findings that depend on them are left out
};

struct Finding {
  bool blocking = false;  // Synod cannot hold this, so the migration must not start
  std::string problem;    // what is affected, as a plural: "znodes with more than 1024 bytes of data"
  std::string advice;     // what would happen, and what to do
  uint64_t count = 0;
  std::vector<std::string> examples;  // the first few paths or session ids, safe to print
};

// Blocking findings come first. REQUIRES a settled image.
std::vector<Finding> Examine(const zkdata::Image& image, const TargetLimits& limits);
bool AnyBlocking(const std::vector<Finding>& findings);

// One line that starts with "error: " or "warning: ", safe to print, without a newline.
std::string FindingText(const Finding& finding);

}  // namespace synod::migration
