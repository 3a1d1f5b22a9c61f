// The keys admin.console.*.
#pragma once

#include <string>
#include <vector>

#include "coordinator/server/config/config_keys.h"

namespace synod::server {

// The values of admin.console.access.
std::vector<std::string> ConsoleAccessLevels();

void AddConsoleKeys(RawConfig* raw, runtime::Setters* setters);

// Whether the console shows data to other machines without asking who they are.
bool IsConsoleOpenToNetwork(const ServerConfig& config);

// After the access policy and the listeners are complete.
void WarnOfConsole(ServerConfig* config);

}  // namespace synod::server
