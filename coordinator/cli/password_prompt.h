// Asks for a password on the terminal.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace synod::cli {

// Reads one line from /dev/tty without echo. Cancelled: Ctrl-C or Ctrl-D. Any other error: there is no terminal.
absl::StatusOr<std::string> PromptPassword(std::string_view prompt);

}  // namespace synod::cli
