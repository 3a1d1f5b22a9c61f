// The prefix by which Confluent's serializers name the schema of a key or value. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace synod::schemas {

// These headers hold the prefix if the producer is configured to leave it out of the key or the value.
inline constexpr std::string_view kKeySchemaHeader = "__key_schema_id", kValueSchemaHeader = "__value_schema_id";

struct Framed {
  std::string schema_id;  // a decimal number, or a GUID
  std::string payload;
  bool is_key = false;

  bool has_guid() const { return schema_id.find('-') != std::string::npos; }
};

// `header` is the value of the field's header, or empty. nullopt: the field names no schema.
std::optional<Framed> ParseFraming(std::string_view header, std::string_view bytes);

}  // namespace synod::schemas
