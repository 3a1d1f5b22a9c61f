// Reads the files that operators write: configurations, keys and credentials.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace synod {

// The whole file, which may be a pipe. The message of an error is only its cause, such as "Permission denied".
absl::StatusOr<std::string> ReadSmallFile(const std::string& path, size_t bytes_max = 16 << 20);

// Without a byte-order mark, and without its LF or CRLF. InvalidArgument: the file is UTF-16 or UTF-32.
absl::StatusOr<std::string> ReadFirstLine(const std::string& path);

// USER:PASSWORD, from a first line that may begin with "digest:". An error never repeats the line.
absl::StatusOr<std::string> ReadCredentialFile(const std::string& path);

}  // namespace synod
