// Measures and cuts text in the columns of a terminal. The text must be printable (base/printable.h).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace synod::cli {

// East Asian characters and emoji take two columns, combining marks none.
size_t DisplayWidth(std::string_view text);
// Text wider than `width` has its end, or its middle, replaced by "...".
std::string CutEnd(std::string_view text, size_t width);
std::string CutMiddle(std::string_view text, size_t width);
// Breaks text at spaces. A word wider than `width` is cut.
std::vector<std::string> WrapText(std::string_view text, size_t width);

}  // namespace synod::cli
