#include "broker/model/ids.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"

namespace synod::broker {

std::vector<int32_t> Numbers(const std::vector<BrokerId>& brokers) {
  std::vector<int32_t> numbers;
  numbers.reserve(brokers.size());
  for (const BrokerId id : brokers) numbers.push_back(id.value());
  return numbers;
}

std::string ToString(const std::vector<BrokerId>& brokers) {
  return absl::StrCat("[", absl::StrJoin(Numbers(brokers), ","), "]");
}

std::string TopicId::ToString() const {
  std::string text =
      absl::WebSafeBase64Escape(absl::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
  while (!text.empty() && text.back() == '=') text.pop_back();
  return text;
}

bool TopicId::Parse(std::string_view text, TopicId* out) {
  std::string raw;
  if (text.size() != 22 || !absl::WebSafeBase64Unescape(absl::string_view(text.data(), text.size()), &raw) ||
      raw.size() != out->bytes.size())
    return false;
  std::copy(raw.begin(), raw.end(), out->bytes.begin());
  return true;
}

}  // namespace synod::broker
