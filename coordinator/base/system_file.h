// Reads the files that operators write: configurations, keys and credentials.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace synod {

// The whole file, which may be a pipe. The message of an error is only its cause, such as "Permission denied".
absl::StatusOr<std::string> ReadSmallFile(const std::string& path, size_t bytes_max = 16 << 20);

// Without a byte-order mark or line ending. InvalidArgument: UTF-16 or UTF-32; or, with `alone`, other text or a NUL.
absl::StatusOr<std::string> ReadFirstLine(const std::string& path, bool alone = false);

// USER:PASSWORD, from a first line that may begin with "digest:". An error never repeats the line.
absl::StatusOr<std::string> ReadCredentialFile(const std::string& path, bool alone = false);

}  // namespace synod
