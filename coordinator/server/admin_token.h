// The token file that makes its reader an administrator of this server (A13).
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace synod::server {

// Reads dataDir/synod-admin.token, one line USER:PASSWORD, and returns the digest id that it proves. A missing file is
// created with a random password and mode 0600. FailedPrecondition: every user of the machine can read or write the
// file, or it holds something else.
absl::StatusOr<std::string> LoadAdminToken(const std::string& data_dir);

}  // namespace synod::server
