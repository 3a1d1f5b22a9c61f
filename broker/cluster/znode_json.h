// Typed reading and writing of the JSON in the cluster's znodes, for the codecs of this folder. Nothing here throws.
#pragma once

#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// Written objects keep the order of their members. Parsed ones are trees, because a topic can have many partitions.
using Json = nlohmann::ordered_json;
using Parsed = nlohmann::json;

absl::Status Wrong(absl::string_view why);
std::string Text(const Json& json);
Json IdList(const std::vector<BrokerId>& brokers);

absl::StatusOr<Parsed> ParseObject(std::string_view data);
// Null if the member is missing or JSON's null.
const Parsed* Member(const Parsed& object, const char* name);
bool ToInteger(const Parsed& value, int64_t* out);
bool ToInt32(const Parsed& value, int32_t* out);
bool ParseDecimal(std::string_view text, int64_t* out);

absl::Status ReadBrokerId(const Parsed& object, const char* name, BrokerId* out);
absl::Status ReadText(const Parsed& object, const char* name, std::string* out);
absl::Status ReadIdList(const Parsed& list, std::vector<BrokerId>* out);
// The strings of an array; empty if the member is missing or no array.
inline std::set<std::string, std::less<>> ReadNames(const Parsed& object, const char* name) {
  std::set<std::string, std::less<>> names;
  const Parsed* list = Member(object, name);
  if (list == nullptr || !list->is_array()) return names;
  for (const Parsed& item : *list) {
    if (item.is_string()) names.insert(item.get<std::string>());
  }
  return names;
}

template <typename Number>
absl::Status ReadNumber(const Parsed& object, const char* name, Number* out) {
  const Parsed* value = Member(object, name);
  int64_t wide = 0;
  if (value == nullptr || !ToInteger(*value, &wide) || wide != static_cast<Number>(wide)) {
    return Wrong(absl::StrCat("\"", name, "\" is missing or not an integer in range"));
  }
  *out = static_cast<Number>(wide);
  return absl::OkStatus();
}

}  // namespace synod::broker::cluster
