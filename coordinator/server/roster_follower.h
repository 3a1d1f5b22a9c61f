// What a server does with its configuration files after an online membership change (M6, M8).
#pragma once

#include <string>

#include "coordinator/base/executor.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/config/dynamic_file.h"

namespace synod::server {

// Rewrites dynamicConfigFile, and warns about what the operator must edit. Loop only.
class RosterFollower {
 public:
  // Both outlive this object. Files are written on `worker`.
  RosterFollower(const ServerConfig* config, Executor* worker) : config_(*config), worker_(*worker), file_(*config) {}

  // `lines`: the committed roster. Repeated calls with the same lines do nothing.
  void OnRoster(const std::string& lines);
  // Call when the server is ready. Earlier rosters are replayed from the log, and older than the files.
  void Start(const std::string& lines, bool changed_online);
  bool started() const { return started_; }

 private:
  const ServerConfig& config_;
  Executor& worker_;
  DynamicFile file_;
  std::string lines_;
  bool started_ = false;
};

}  // namespace synod::server
