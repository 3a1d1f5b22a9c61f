// The settings that make servers and clients use the files of `synod certs`. Pure; all paths are absolute.
#pragma once

#include <map>
#include <string>

#include "coordinator/base/secret.h"

namespace synod::cli {

// The configuration files in a user's directory, by name. They hold the stores' password.
std::map<std::string, std::string> ClientConfigFiles(const std::string& root, const std::string& user,
                                                     const Secret& password);

// What to paste, with one host and one user as the examples; either may be empty. It has no password.
std::string SettingsToPaste(const std::string& root, const std::string& host, const std::string& user,
                            bool has_broker_user);

}  // namespace synod::cli
