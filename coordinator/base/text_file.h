// The encoding of text files that people edit.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"

namespace synod {

inline constexpr std::string_view kUtf8ByteOrderMark = "\xef\xbb\xbf";

// `text`, which is a file or its first line, without a leading UTF-8 byte-order mark. InvalidArgument, naming the
// encoding: it is UTF-16 or UTF-32. UTF-16 without a mark is recognized if it starts with ASCII text.
absl::StatusOr<std::string_view> SkipByteOrderMark(std::string_view text);

}  // namespace synod
