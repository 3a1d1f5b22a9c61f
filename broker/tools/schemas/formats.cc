#include "broker/tools/schemas/formats.h"

#include <nlohmann/json.hpp>

#include "coordinator/base/text_file.h"

namespace synod::schemas {
namespace {

// Parsing and printing would round large numbers, so this only removes white space.
absl::StatusOr<std::string> CompactJson(std::string_view payload) {
  if (payload.starts_with(kUtf8ByteOrderMark)) payload.remove_prefix(kUtf8ByteOrderMark.size());
  // The library takes a zero byte for the end of the text.
  if (payload.find('\0') != std::string_view::npos || !nlohmann::json::accept(payload))
    return absl::InvalidArgumentError("the bytes are not JSON, or have a number above 1e308 or an unpaired surrogate");
  std::string json;
  bool in_string = false, escaped = false;
  int depth = 0;
  for (const char c : payload) {
    if (in_string || std::string_view(" \t\r\n").find(c) == std::string_view::npos) json += c;
    if (!in_string) depth += int{c == '[' || c == '{'} - int{c == ']' || c == '}'};
    if (depth > kMaxNesting) return absl::InvalidArgumentError("the data is nested more than 100 levels deep");
    if (c == '"' && !escaped) in_string = !in_string;
    escaped = c == '\\' && !escaped;
  }
  return json;
}

}  // namespace

std::string WithPlainCharacters(std::string_view json) {
  std::string plain;
  for (size_t open = json.find('"'); open != std::string_view::npos; open = json.find('"')) {
    size_t close = open + 1;
    while (close < json.size() && json[close] != '"') close += json[close] == '\\' ? 2 : 1;
    const std::string_view quoted = json.substr(open, close + 1 - open);
    const auto text = quoted.find('\\') == std::string_view::npos
                          ? nlohmann::json()
                          : nlohmann::json::parse(quoted, nullptr, /*allow_exceptions=*/false);
    plain += json.substr(0, open);
    plain += text.is_string() ? text.dump() : std::string(quoted);
    json.remove_prefix(open + quoted.size());
  }
  return plain += json;
}

absl::StatusOr<ToJson> CompileSchema(const Schema& schema, JsonStyle style) {
  if (schema.type == "AVRO") return CompileAvro(schema.texts, style);
  if (schema.type == "PROTOBUF") return CompileProtobuf(schema.texts, style);
  if (schema.type == "JSON") return ToJson(&CompactJson);
  return absl::InvalidArgumentError("the schema's type is not AVRO, PROTOBUF or JSON");
}

}  // namespace synod::schemas
