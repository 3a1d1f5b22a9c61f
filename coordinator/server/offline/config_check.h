// `synod-coordinator --check-config FILE`: what a start with this file would do.
#pragma once

#include <string>

namespace synod::console {
struct KafkaApiFactory;
}  // namespace synod::console

namespace synod::server {

struct ConfigReport {
  bool accepted = false;  // no line of the file stops the start
  std::string text;       // "error:" and "warning:" lines, a runtime::AccessReport, "step:" lines, then the verdict
};

// Reads the file, its dynamicConfigFile, myid, stores and JAAS file. Opens no port and no data, so it can run beside a
// live server.
ConfigReport CheckConfigFile(const std::string& path, const console::KafkaApiFactory* kafka);

}  // namespace synod::server
