#include "broker/tools/cli/record_json.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "coordinator/base/hex.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

constexpr std::array<std::string_view, 11> kRecordMembers = {
    "topic",   "partition",     "offset",    "timestamp_ms",    "key",        "value",
    "headers", "key_schema_id", "key_error", "value_schema_id", "value_error"};

absl::Status BadRecordMember(const std::string& name, const char* expected) {
  return absl::InvalidArgumentError(absl::StrCat(JsonText(name), " must be ", expected));
}

// The reverse of DataJson.
absl::StatusOr<client::Data> RecordBytes(const nlohmann::json& object, const char* name) {
  const auto member = object.find(name);
  if (member == object.end() || member->is_null()) return client::Data();
  if (member->is_string()) return client::Data(member->get<std::string>());
  if (member->is_object() && member->size() == 1 && member->contains("hex") && member->at("hex").is_string()) {
    if (client::Data bytes = FromHex(member->at("hex").get_ref<const std::string&>())) return bytes;
  }
  return BadRecordMember(name, R"(a string, null or {"hex":"..."} with an even number of hex digits)");
}

bool IsInt64(const nlohmann::json& number) {
  return number.is_number_integer() && (!number.is_number_unsigned() || number.get<uint64_t>() <= INT64_MAX);
}

absl::Status CheckRecordMembers(const nlohmann::json& json) {
  for (const std::string field : {"key", "value"}) {
    if (!json.contains(field + "_schema_id") || json.contains(field + "_error")) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the ", field,
        " was decoded, so its bytes are lost; consume it without --schema-registry and SYNOD_SCHEMA_REGISTRY"));
  }
  for (auto member = json.begin(); member != json.end(); ++member) {
    if (std::ranges::count(kRecordMembers, member.key()) > 0) continue;
    return absl::InvalidArgumentError(absl::StrCat("unknown member ", JsonText(member.key()),
                                                   "; a record has key, value, headers, timestamp_ms and partition"));
  }
  // Otherwise a slip would delete the key from a compacted topic.
  return json.contains("value") ? absl::OkStatus() : BadRecordMember("value", "present; use null for a tombstone");
}

absl::Status ReadRecordHeaders(const nlohmann::json& headers, NewRecord* record) {
  constexpr char kExpected[] = R"(a list of {"name":...,"value":...})";
  if (!headers.is_array()) return BadRecordMember("headers", kExpected);
  for (const nlohmann::json& header : headers) {
    if (!header.is_object() || header.size() != 2 || !header.contains("value"))
      return BadRecordMember("headers", kExpected);
    auto name = RecordBytes(header, "name"), value = RecordBytes(header, "value");
    if (!name.ok() || !name->has_value() || !value.ok()) return BadRecordMember("headers", kExpected);
    record->headers.emplace_back(std::move(**name), std::move(*value));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<NewRecord> ParseRecordJson(std::string_view line) {
  // Not a JsonValue, whose objects copy their members recursively as they grow: deep nesting would overflow the stack.
  const nlohmann::json json = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
  // The parser takes a NUL for the end of its input.
  if (!json.is_object() || line.find('\0') != std::string_view::npos)
    return absl::InvalidArgumentError("expected one JSON object, as `synod --json consume` writes it");
  SYNOD_RETURN_IF_ERROR(CheckRecordMembers(json));
  NewRecord record;
  SYNOD_ASSIGN_OR_RETURN(record.key, RecordBytes(json, "key"));
  SYNOD_ASSIGN_OR_RETURN(record.value, RecordBytes(json, "value"));
  if (json.contains("headers")) SYNOD_RETURN_IF_ERROR(ReadRecordHeaders(json.at("headers"), &record));
  if (const auto time = json.find("timestamp_ms"); time != json.end()) {
    if (!time->is_null() && !IsInt64(*time)) return BadRecordMember("timestamp_ms", "a 64-bit integer or null");
    record.timestamp_ms = time->is_null() ? -1 : time->get<int64_t>();
  }
  if (const auto partition = json.find("partition"); partition != json.end()) {
    if (!partition->is_number_unsigned() || partition->get<uint64_t>() > INT32_MAX)
      return BadRecordMember("partition", "the number of a partition");
    record.partition = static_cast<int32_t>(partition->get<uint64_t>());
  }
  return record;
}

}  // namespace synod::cli
