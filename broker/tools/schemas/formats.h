// Turns payloads into JSON. The libraries behind it trust their input too much for a server: call it only in the
// process of decoder_process.h.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::schemas {

inline constexpr size_t kMaxPayloadBytes = 4 << 20, kMaxJsonBytes = 16 << 20;
inline constexpr int kMaxNesting = 100;

struct SchemaText {
  std::string name;  // by which the others refer to it
  std::string text;
};
struct Schema {
  std::string type;                 // AVRO, PROTOBUF or JSON
  std::vector<SchemaText> texts;    // each after those that it refers to, so the schema's own is the last
  bool has_encoding_rules = false;  // with them, a serializer may encrypt the whole payload
};

enum class JsonStyle {
  kForScripts,  // times are the stored numbers
  kForPeople,   // times and durations are ISO 8601, and UUIDs and every kind of decimal are text
};

// Returns JSON without white space. InvalidArgument: the payload does not match the schema, or exceeds a limit.
using ToJson = std::function<absl::StatusOr<std::string>(std::string_view payload)>;

// InvalidArgument: the schema cannot be parsed.
absl::StatusOr<ToJson> CompileSchema(const Schema& schema, JsonStyle style);
absl::StatusOr<ToJson> CompileAvro(const std::vector<SchemaText>& texts, JsonStyle style);      // avro.cc
absl::StatusOr<ToJson> CompileProtobuf(const std::vector<SchemaText>& texts, JsonStyle style);  // protobuf.cc

// Removes the escapes that JSON does not need, so that a search finds the text whichever library wrote it.
std::string WithPlainCharacters(std::string_view json);

}  // namespace synod::schemas
