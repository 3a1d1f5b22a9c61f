// Keeps dynamicConfigFile up to date with online membership changes (M6).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "coordinator/raft/roster/roster.h"
#include "coordinator/server/config/config.h"

namespace synod::server {

// Decides what the file should contain. Servers and roles follow the roster. An address follows it only when it
// changes there, so an operator's edit, or a wildcard host to listen on, is not undone. Loop only.
class DynamicFile {
 public:
  explicit DynamicFile(const ServerConfig& config);

  // Takes the next committed roster and returns whether the file must be rewritten. A roster without this server is
  // never written: the server could not start with that file.
  bool Update(const roster::Roster& committed);
  std::string Text() const;

 private:
  const uint32_t self_;
  const bool client_address_in_main_file_;  // then the own line must not contradict it
  roster::Roster file_;
  roster::Roster previous_;
};

}  // namespace synod::server
