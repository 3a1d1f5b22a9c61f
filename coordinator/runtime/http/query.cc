#include "coordinator/runtime/http/query.h"

#include <utility>

#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/hex.h"

namespace synod::http {
namespace {

std::string FormDecoded(absl::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    if (const auto byte = text[i] == '%' && i + 2 < text.size() ? FromHex({&text[i + 1], 2}) : std::nullopt) {
      decoded += *byte;
      i += 2;
    } else {
      decoded += text[i] == '+' ? ' ' : text[i];
    }
  }
  return decoded;
}

}  // namespace

std::multimap<std::string, std::string, std::less<>> QueryOf(std::string_view target) {
  std::multimap<std::string, std::string, std::less<>> query;
  const size_t mark = target.find('?');
  if (mark == std::string_view::npos) return query;
  for (const absl::string_view field : absl::StrSplit(Sv(target.substr(mark + 1)), '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(field, absl::MaxSplits('=', 1));
    query.emplace(FormDecoded(parts.first), FormDecoded(parts.second));
  }
  return query;
}

}  // namespace synod::http
