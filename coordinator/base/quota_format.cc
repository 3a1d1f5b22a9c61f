#include "coordinator/base/quota_format.h"

#include <charconv>

#include "absl/strings/str_cat.h"

namespace synod {
namespace {

// Returns -1 unless the text is a non-negative integer.
int64_t ParseLimit(std::string_view text) {
  int64_t value = -1;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() && value >= 0 ? value : -1;
}

}  // namespace

QuotaLimits ParseQuotaLimits(std::string_view text) {
  QuotaLimits limits;
  while (!text.empty()) {
    size_t end = text.find_first_of(",;");
    std::string_view part = text.substr(0, end);
    text = end == std::string_view::npos ? std::string_view() : text.substr(end + 1);
    while (part.ends_with('=')) part.remove_suffix(1);  // zkCli.sh writes one before the first ";"
    size_t equals = part.find('=');
    if (equals == std::string_view::npos) continue;
    std::string_view key = part.substr(0, equals);
    int64_t value = ParseLimit(part.substr(equals + 1));
    if (key == "count") limits.count = value;
    if (key == "bytes") limits.bytes = value;
    if (key == "countHardLimit") limits.count_hard = value;
    if (key == "byteHardLimit") limits.byte_hard = value;
  }
  return limits;
}

std::string QuotaUsageText(uint64_t count, uint64_t bytes) { return absl::StrCat("count=", count, ",bytes=", bytes); }

std::string QuotaLimitsText(const QuotaLimits& limits) {
  std::string text = absl::StrCat("count=", limits.count, ",bytes=", limits.bytes);
  if (limits.count_hard >= 0 || limits.byte_hard >= 0)
    absl::StrAppend(&text, "=;byteHardLimit=", limits.byte_hard, ";countHardLimit=", limits.count_hard);
  return text;
}

}  // namespace synod
