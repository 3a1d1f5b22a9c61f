#include "broker/log/file_names.h"

#include "absl/strings/numbers.h"
#include "broker/log/recovery.h"

namespace synod::broker::log {
namespace {

constexpr size_t kOffsetDigits = 20;

std::optional<int64_t> ParseOffset(absl::string_view text) {
  int64_t offset = 0;
  if (text.size() != kOffsetDigits || !absl::SimpleAtoi(text, &offset) || offset < 0) return std::nullopt;
  return offset;
}

}  // namespace

std::optional<int64_t> BaseOf(const std::string& name) {
  if (!name.ends_with(".log") && !name.ends_with(".index")) return std::nullopt;
  return ParseOffset(absl::string_view(name).substr(0, name.find('.')));
}

std::vector<Swap> FindSwaps(const std::vector<std::string>& names) {
  std::vector<Swap> swaps;
  for (const std::string& name : names) {
    if (!name.ends_with(kSwapSuffix) || name.size() <= kOffsetDigits) continue;
    const std::optional<int64_t> from = ParseOffset(absl::string_view(name).substr(0, kOffsetDigits));
    const std::optional<int64_t> to = ParseOffset(absl::string_view(name).substr(kOffsetDigits + 1, kOffsetDigits));
    if (from && to) swaps.push_back({name, *from, *to});
  }
  return swaps;
}

}  // namespace synod::broker::log
