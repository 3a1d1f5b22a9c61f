#include "broker/cluster/znode_json.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include "coordinator/base/json_depth.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {

absl::Status Wrong(absl::string_view why) { return absl::InvalidArgumentError(why); }

std::string Text(const Json& json) { return json.dump(-1, ' ', false, Json::error_handler_t::replace); }

absl::StatusOr<Parsed> ParseObject(std::string_view data) {
  if (IsJsonTooDeep(data)) return Wrong(absl::StrCat("the JSON is nested more than ", kMaxJsonDepth, " levels deep"));
  Parsed json = Parsed::parse(data.begin(), data.end(), nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return Wrong("the data is not a JSON object");
  return json;
}

const Parsed* Member(const Parsed& object, const char* name) {
  const auto member = object.find(name);
  return member == object.end() || member->is_null() ? nullptr : &*member;
}

bool ToInteger(const Parsed& value, int64_t* out) {
  if (const auto* number = value.get_ptr<const Parsed::number_unsigned_t*>()) {
    *out = static_cast<int64_t>(*number);
    return *number <= static_cast<uint64_t>(std::numeric_limits<int64_t>::max());
  }
  if (const auto* number = value.get_ptr<const Parsed::number_integer_t*>()) {
    *out = *number;
    return true;
  }
  return false;
}

bool ToInt32(const Parsed& value, int32_t* out) {
  int64_t wide = 0;
  if (!ToInteger(value, &wide) || wide != static_cast<int32_t>(wide)) return false;
  *out = static_cast<int32_t>(wide);
  return true;
}

absl::Status ReadBrokerId(const Parsed& object, const char* name, BrokerId* out) {
  int32_t number = 0;
  SYNOD_RETURN_IF_ERROR(ReadNumber(object, name, &number));
  *out = BrokerId(number);
  return absl::OkStatus();
}

absl::Status ReadText(const Parsed& object, const char* name, std::string* out) {
  const Parsed* value = Member(object, name);
  const std::string* text = value == nullptr ? nullptr : value->get_ptr<const std::string*>();
  if (text == nullptr) return Wrong(absl::StrCat("\"", name, "\" is missing or not a string"));
  *out = *text;
  return absl::OkStatus();
}

bool ParseDecimal(std::string_view text, int64_t* out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return error == std::errc() && end == text.data() + text.size();
}

Json IdList(const std::vector<BrokerId>& brokers) {
  Json list = Json::array();
  for (const BrokerId broker : brokers) list.push_back(broker.value());
  return list;
}

absl::Status ReadIdList(const Parsed& list, std::vector<BrokerId>* out) {
  if (!list.is_array()) return Wrong("a broker list is not an array");
  for (const Parsed& item : list) {
    int32_t id = 0;
    if (!ToInt32(item, &id) || id < 0) return Wrong("a broker id is not a non-negative integer");
    out->push_back(BrokerId(id));
  }
  std::vector<BrokerId> sorted = *out;  // not a search for each id: the list may be huge
  std::sort(sorted.begin(), sorted.end());
  if (std::adjacent_find(sorted.begin(), sorted.end()) != sorted.end()) return Wrong("a broker id appears twice");
  return absl::OkStatus();
}

}  // namespace synod::broker::cluster
