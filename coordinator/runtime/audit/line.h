// The text of an audit line (docs/security.md).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "coordinator/runtime/audit/record.h"

namespace synod::audit {

// A longer field is cut, and ends with "...".
inline constexpr size_t kFieldBytesMax = 4096;

// One JSON object and a newline. The text is valid UTF-8 without control characters, whatever the record holds.
std::string FormatLine(absl::Time time, std::string_view node, const Record& record);

}  // namespace synod::audit
