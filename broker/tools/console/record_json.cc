#include "broker/tools/console/record_json.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "broker/tools/client/record_filter.h"
#include "broker/tools/console/broker_connections.h"
#include "coordinator/base/utf8.h"

namespace synod::console::topics {
namespace {

constexpr std::chrono::seconds kPageDecodeTime{2};
constexpr size_t kShownJsonBytes = 16 << 10;
constexpr int64_t kMaxExactInDouble = int64_t{1} << 53;

Json ExcerptJson(const std::optional<Excerpt>& excerpt) {
  if (!excerpt) return nullptr;
  std::string_view bytes = excerpt->bytes;
  const bool truncated = excerpt->size > std::ssize(bytes);
  // The cut may have split a character.
  for (size_t cut = 0; truncated && cut <= 3; ++cut) {
    if (!IsUtf8(bytes.substr(0, bytes.size() - cut))) continue;
    bytes.remove_suffix(cut);
    break;
  }
  Json json = BytesJson(bytes);
  json["size"] = excerpt->size;
  json["truncated"] = truncated;
  return json;
}

// Null if the field names no schema.
Json DecodedJson(const Record& record, size_t field, schemas::RecordDecoder* decoder, Time deadline) {
  const std::optional<Excerpt>& excerpt = field == kafka::kKeyField ? record.key : record.value;
  const std::optional<schemas::Framed> framed = excerpt ? FramingOf(record, field, excerpt->bytes) : std::nullopt;
  if (!framed) return nullptr;
  Json json = {{"schema_id", framed->schema_id}};
  if (decoder == nullptr) {
    json["error"] = "this server has no admin.console.schemaRegistry";
  } else if (excerpt->size == std::ssize(excerpt->bytes) && Now() < deadline) {
    const absl::StatusOr<std::string> text = decoder->ToJson(*framed);
    if (text.ok()) json["json"] = BytesJson(*text, kShownJsonBytes);
    if (!text.ok()) json["error"] = std::string(text.status().message());
  }
  return json;
}

}  // namespace

std::optional<schemas::Framed> FramingOf(const Record& record, size_t field, std::string_view bytes) {
  const std::string_view prefix = field == kafka::kKeyField ? record.key_schema : record.value_schema;
  std::optional<schemas::Framed> framed = schemas::ParseFraming(prefix, bytes);
  if (framed) framed->is_key = field == kafka::kKeyField;
  return framed;
}

Json RecordList(const std::vector<Record>& records, schemas::RecordDecoder* decoder) {
  const Time deadline = Now() + kPageDecodeTime;
  Json list = Json::array();
  for (const Record& record : records) {
    Json headers = Json::array();
    for (const RecordHeader& header : record.headers) {
      headers.push_back({{"name", header.name}, {"value", ExcerptJson(header.value)}});
      if (header.name_truncated) headers.back()["name_truncated"] = true;
    }
    list.push_back({{"partition", record.partition},
                    {"offset", record.offset},
                    {"time_ms", record.time_ms < 0 ? Json() : Json(record.time_ms)},
                    {"key", ExcerptJson(record.key)},
                    {"value", ExcerptJson(record.value)},
                    {"headers", std::move(headers)},
                    {"header_count", record.header_count}});
    if (record.time_ms < -1 || record.time_ms > kMaxExactInDouble)
      list.back()["time_text"] = std::to_string(record.time_ms);
    for (const size_t field : {kafka::kKeyField, kafka::kValueField}) {
      Json decoded = DecodedJson(record, field, decoder, deadline);
      if (!decoded.is_null())
        list.back()[field == kafka::kKeyField ? "decoded_key" : "decoded_value"] = std::move(decoded);
    }
  }
  return list;
}

}  // namespace synod::console::topics
