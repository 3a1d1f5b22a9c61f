#include "coordinator/cli/json_output.h"

#include <algorithm>
#include <cmath>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/utf8.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

// The length of the longest prefix for which nlohmann's output is what JsonText promises.
size_t OrdinaryPrefixLength(std::string_view text) {
  size_t end = 0;
  while (end < text.size()) {
    if ((text[end] >= ' ' && text[end] <= '~') || text[end] == '\n') {
      ++end;
      continue;
    }
    const size_t length = Utf8Length(text.substr(end));
    if (length == 0 || IsUnprintable(CodePoint(text.substr(end, length)))) break;
    end += length;
  }
  return end;
}

void AppendOrdinaryText(std::string_view text, std::string* out) {
  // Most strings have nothing to escape, and a dump costs several allocations.
  if (text.find_first_of("\"\\\n") == std::string_view::npos) {
    out->append(text);
    return;
  }
  const std::string quoted = JsonValue(text).dump();
  out->append(quoted, 1, quoted.size() - 2);
}

void AppendJsonString(std::string_view text, std::string* out) {
  *out += '"';
  for (;;) {
    const size_t ordinary = OrdinaryPrefixLength(text);
    AppendOrdinaryText(text.substr(0, ordinary), out);
    text.remove_prefix(ordinary);
    if (text.empty()) break;
    const size_t length = Utf8Length(text);
    const char32_t character = length == 0 ? U'\ufffd' : CodePoint(text.substr(0, length));
    absl::StrAppendFormat(out, "\\u%04x", static_cast<uint32_t>(character));
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  *out += '"';
}

void AppendJson(const JsonValue& value, std::string* out) {
  if (value.is_structured()) {
    *out += value.is_object() ? '{' : '[';
    const char* separator = "";
    for (auto item = value.begin(), end = value.end(); item != end; ++item, separator = ",") {
      *out += separator;
      if (value.is_object()) {
        AppendJsonString(item.key(), out);
        *out += ':';
      }
      AppendJson(*item, out);
    }
    *out += value.is_object() ? '}' : ']';
  } else if (value.is_string()) {
    AppendJsonString(value.get_ref<const std::string&>(), out);
  } else if (value.is_number_integer()) {
    absl::StrAppend(out, value.get<int64_t>());
  } else if (value.is_number_float() && std::isfinite(value.get<double>())) {
    absl::StrAppendFormat(out, "%.3f", value.get<double>());
  } else {
    *out += value.dump();
  }
}

}  // namespace

std::string JsonText(const JsonValue& value) {
  std::string out;
  AppendJson(value, &out);
  return out;
}

JsonValue DataJson(const client::Data& data) {
  if (!data.has_value()) return nullptr;
  if (IsUtf8(*data)) return *data;
  return {{"hex", ToHex(*data)}};
}

JsonValue StatJson(const client::Stat& stat) {
  return {{"czxid", stat.czxid},
          {"mzxid", stat.mzxid},
          {"pzxid", stat.pzxid},
          {"ctime_ms", stat.ctime_ms},
          {"mtime_ms", stat.mtime_ms},
          {"version", stat.version},
          {"cversion", stat.cversion},
          {"aversion", stat.aversion},
          {"ephemeral_owner", stat.ephemeral_owner},
          {"data_length", stat.data_length},
          {"num_children", stat.num_children}};
}

JsonValue NumberOrNull(std::optional<int64_t> number) { return number.has_value() ? JsonValue(*number) : JsonValue(); }

JsonValue NullIfNegative(int64_t number) { return number < 0 ? JsonValue() : JsonValue(number); }

}  // namespace synod::cli
