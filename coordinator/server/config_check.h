// `synod-coordinator --check-config FILE`: what a start with this file would do.
#pragma once

#include <string>

namespace synod::server {

struct ConfigReport {
  bool accepted = false;  // no line of the file stops the start
  std::string text;       // lines that begin with "error:", "warning:" or "step:", then the verdict
};

// Reads the file, its dynamicConfigFile and myid. Opens no port and no data, so it can run beside a live server.
ConfigReport CheckConfigFile(const std::string& path);

}  // namespace synod::server
