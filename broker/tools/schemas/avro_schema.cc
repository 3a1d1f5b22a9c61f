#include "broker/tools/schemas/avro_schema.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

constexpr int kMaxSchemaNesting = 500;

constexpr std::pair<std::string_view, AvroType::Kind> kAvroKinds[] = {
    {"null", AvroType::kNull},     {"boolean", AvroType::kBoolean}, {"int", AvroType::kInteger},
    {"long", AvroType::kInteger},  {"float", AvroType::kFloat},     {"double", AvroType::kDouble},
    {"string", AvroType::kString}, {"bytes", AvroType::kBytes},     {"fixed", AvroType::kFixed},
    {"enum", AvroType::kEnum},     {"record", AvroType::kRecord},   {"error", AvroType::kRecord},
    {"array", AvroType::kArray},   {"map", AvroType::kMap}};

// Debezium marks its times with a connect.name instead of a logicalType.
constexpr struct {
  std::string_view base, logical_type, connect_name;
  AvroType::Logical logical;
  int scale;
} kAvroTimes[] = {{"int", "date", "io.debezium.time.Date", AvroType::kDate, 0},
                  {"int", "time-millis", "io.debezium.time.Time", AvroType::kTime, 3},
                  {"long", "time-micros", "io.debezium.time.MicroTime", AvroType::kTime, 6},
                  {"long", "", "io.debezium.time.NanoTime", AvroType::kTime, 9},
                  {"long", "timestamp-millis", "", AvroType::kTimestamp, 3},
                  {"long", "timestamp-micros", "", AvroType::kTimestamp, 6},
                  {"long", "timestamp-nanos", "", AvroType::kTimestamp, 9},
                  {"long", "local-timestamp-millis", "io.debezium.time.Timestamp", AvroType::kLocalTimestamp, 3},
                  {"long", "local-timestamp-micros", "io.debezium.time.MicroTimestamp", AvroType::kLocalTimestamp, 6},
                  {"long", "local-timestamp-nanos", "io.debezium.time.NanoTimestamp", AvroType::kLocalTimestamp, 9}};

absl::Status BadAvroSchema(const std::string& why) {
  return absl::InvalidArgumentError("the Avro schema cannot be parsed: " + why);
}

// Null if there is none.
const nlohmann::json& MemberOf(const nlohmann::json& node, const char* name) {
  static const nlohmann::json kNone;
  return node.contains(name) ? node.at(name) : kNone;
}

std::string TextOf(const nlohmann::json& node) { return node.is_string() ? node.get<std::string>() : ""; }

// Python writes a default that is not finite as a bare word, which JSON lacks.
std::string WithFiniteNumbers(std::string text) {
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') in_string = !in_string;
    if (in_string) {
      if (text[i] == '\\') ++i;
      continue;
    }
    for (const std::string_view word : {"NaN", "Infinity"}) {
      if (text.compare(i, word.size(), word) == 0) text.replace(i, word.size(), word.size(), '1');
    }
  }
  return text;
}

// The specification says to ignore a logical type that is unknown or does not fit its base type.
void ReadLogicalType(const nlohmann::json& node, std::string_view base, AvroType* type) {
  const std::string name = TextOf(MemberOf(node, "logicalType")), connect = TextOf(MemberOf(node, "connect.name"));
  if (name.empty() && connect.empty()) return;
  const nlohmann::json& scale = MemberOf(node, "scale");
  if (name == "decimal" && (base == "bytes" || base == "fixed") &&
      (scale.is_null() || (scale.is_number_unsigned() && scale.get<uint64_t>() <= INT32_MAX))) {
    type->logical = AvroType::kDecimal;
    type->scale = scale.is_null() ? 0 : scale.get<int64_t>();
  }
  if (name == "big-decimal" && base == "bytes") type->logical = AvroType::kBigDecimal;
  if (name == "uuid" && type->size == 16) type->logical = AvroType::kUuid;
  if (name == "duration" && type->size == 12) type->logical = AvroType::kDuration;
  for (const auto& time : kAvroTimes) {
    if (base != time.base || (name.empty() ? connect != time.connect_name : name != time.logical_type)) continue;
    type->logical = time.logical;
    type->scale = time.scale;
  }
}

}  // namespace

absl::StatusOr<const AvroType*> AvroSchema::Add(const std::string& text) {
  const auto json =
      nlohmann::json::parse(WithFiniteNumbers(text), nullptr, /*allow_exceptions=*/false, /*ignore_comments=*/true);
  if (json.is_discarded()) return absl::InvalidArgumentError("the Avro schema is not JSON");
  return Parse(json, "", 0);
}

absl::StatusOr<const AvroType*> AvroSchema::Parse(const nlohmann::json& node, const std::string& space, int depth) {
  if (depth > kMaxSchemaNesting) return BadAvroSchema("it is nested more than 500 levels deep");
  if (node.is_array()) {
    AvroType& type = types_.emplace_back();
    type.kind = AvroType::kUnion;
    for (const nlohmann::json& branch : node) {
      SYNOD_RETURN_IF_ERROR(AddChild(branch, space, depth, &type));
      if (type.children.back()->kind == AvroType::kUnion) return BadAvroSchema("a union contains a union");
    }
    return &type;
  }
  const nlohmann::json& inner = node.is_object() ? MemberOf(node, "type") : node;
  if (inner.is_structured()) return Parse(inner, space, depth + 1);
  if (!inner.is_string()) return BadAvroSchema("a type is missing");
  const std::string name = TextOf(inner);
  const auto* const known = std::ranges::find_if(kAvroKinds, [&name](const auto& kind) { return kind.first == name; });
  // A record may be called "error" or "map".
  if (known == std::end(kAvroKinds) || (node.is_string() && known->second > AvroType::kBytes)) {
    const bool full = name.find('.') != std::string::npos;
    auto found = named_.find(full ? name : absl::StrCat(space, ".", name));
    if (found == named_.end()) found = named_.find("." + name);
    if (found == named_.end()) return BadAvroSchema(absl::StrCat("it does not define the type ", name));
    return found->second;
  }
  AvroType& type = types_.emplace_back();
  type.kind = known->second;
  if (type.kind == AvroType::kArray || type.kind == AvroType::kMap) {
    const char* const member = type.kind == AvroType::kArray ? "items" : "values";
    SYNOD_RETURN_IF_ERROR(AddChild(MemberOf(node, member), space, depth, &type));
  } else if (type.kind > AvroType::kBytes) {
    SYNOD_RETURN_IF_ERROR(ParseNamed(node, space, depth, &type));
  }
  ReadLogicalType(node, name, &type);
  return &type;
}

absl::Status AvroSchema::ParseNamed(const nlohmann::json& node, std::string space, int depth, AvroType* type) {
  std::string name = TextOf(MemberOf(node, "name"));
  if (const size_t dot = name.rfind('.'); dot != std::string::npos) {
    space = name.substr(0, dot);
    name.erase(0, dot + 1);
  } else if (MemberOf(node, "namespace").is_string()) {
    space = TextOf(MemberOf(node, "namespace"));
  }
  named_[absl::StrCat(space, ".", name)] = type;
  if (type->kind == AvroType::kFixed) {
    const nlohmann::json& size = MemberOf(node, "size");
    if (!size.is_number_unsigned()) return BadAvroSchema(absl::StrCat("the type ", name, " has no size"));
    type->size = size.get<int64_t>();
    return absl::OkStatus();
  }
  const bool is_enum = type->kind == AvroType::kEnum;
  const char* const list = is_enum ? "symbols" : "fields";
  if (!MemberOf(node, list).is_array()) return BadAvroSchema(absl::StrCat("the type ", name, " has no ", list));
  for (const nlohmann::json& member : MemberOf(node, list)) {
    const nlohmann::json& member_name = is_enum ? member : MemberOf(member, "name");
    if (!member_name.is_string()) return BadAvroSchema(absl::StrCat("one of the ", list, " of ", name, " has no name"));
    type->names.push_back(TextOf(member_name));
    if (!is_enum) SYNOD_RETURN_IF_ERROR(AddChild(MemberOf(member, "type"), space, depth, type));
  }
  return absl::OkStatus();
}

absl::Status AvroSchema::AddChild(const nlohmann::json& node, const std::string& space, int depth, AvroType* parent) {
  SYNOD_ASSIGN_OR_RETURN(const AvroType* const child, Parse(node, space, depth + 1));
  parent->children.push_back(child);
  return absl::OkStatus();
}

}  // namespace synod::schemas
