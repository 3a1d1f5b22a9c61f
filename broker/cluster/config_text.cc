#include "broker/cluster/config_text.h"

#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace synod::broker::cluster {

std::string DoubleText(double number) {
  const bool plain = number == 0 || (std::abs(number) >= 1e-3 && std::abs(number) < 1e7);
  const auto format = plain ? std::chars_format::fixed : std::chars_format::scientific;
  std::array<char, 64> buffer{};
  const std::string text(buffer.data(),
                         std::to_chars(buffer.data(), buffer.data() + buffer.size(), number, format).ptr);
  const size_t mark = text.find('e');
  std::string out = text.substr(0, mark);
  if (out.find('.') == std::string::npos) out += ".0";
  if (int exponent = 0; !plain && absl::SimpleAtoi(text.substr(mark + 1), &exponent))
    absl::StrAppend(&out, "E", exponent);
  return out;
}

std::string NormalizedValue(ConfigType type, absl::string_view value) {
  value = absl::StripAsciiWhitespace(value);
  switch (type) {
    case ConfigType::kBoolean:
      return absl::AsciiStrToLower(value);
    case ConfigType::kInt:
    case ConfigType::kShort:
    case ConfigType::kLong:
      if (int64_t number = 0; absl::SimpleAtoi(value, &number)) return absl::StrCat(number);
      break;
    case ConfigType::kDouble:
      if (double number = 0; absl::SimpleAtod(value, &number) && std::isfinite(number)) return DoubleText(number);
      break;
    case ConfigType::kList: {
      std::vector<absl::string_view> items = absl::StrSplit(value, ',', absl::SkipWhitespace());
      for (absl::string_view& item : items) item = absl::StripAsciiWhitespace(item);
      return absl::StrJoin(items, ",");
    }
    case ConfigType::kString:
      break;
  }
  return std::string(value);
}

}  // namespace synod::broker::cluster
