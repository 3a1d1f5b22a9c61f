// `synod-broker --check-config FILE`: what a start with this file would open, and to whom.
#pragma once

#include <string>
#include <vector>

namespace synod::broker::server {

struct ConfigReport {
  bool accepted = false;
  std::string text;  // "error:" and "warning:" lines, a runtime::AccessReport, then the verdict
};

// Reads the file, and the stores, JAAS files and keytabs that it names. Opens no port and no data, and does not contact
// the ensemble.
ConfigReport CheckConfigFile(const std::string& path, const std::vector<std::string>& overrides);

}  // namespace synod::broker::server
