// The file of --auth-file.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "coordinator/client/types.h"

namespace synod::cli {

// The digest credential in the file's first line, USER:PASSWORD or digest:USER:PASSWORD. An error never repeats the
// line.
absl::StatusOr<client::Credential> ReadCredentialFile(const std::string& path);

}  // namespace synod::cli
