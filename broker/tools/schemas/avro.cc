// Avro as plain JSON: a union is its value, a decimal is a string of digits, and other bytes are base64.
#include <avro.h>

#include <array>
#include <charconv>
#include <cmath>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/schemas/formats.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

using SchemaJson = nlohmann::ordered_json;
using DecimalScales = std::map<std::string, size_t>;  // by the full name of a type
constexpr size_t kMaxDecimalBytes = 128, kMaxDecimalScale = 400;

// The library drops logical types, and keeps names. So a decimal of bytes becomes a record of one field, whose encoding
// is the same.
void NameDecimals(SchemaJson* node, std::string space, DecimalScales* scales) {
  const auto text = [node](const char* member) {
    return node->contains(member) && node->at(member).is_string() ? node->at(member).get<std::string>() : "";
  };
  const std::string type = text("type");
  std::string name = text("name");
  if (type == "record" || type == "fixed") {
    if (node->contains("namespace")) space = text("namespace");
    if (const size_t dot = name.rfind('.'); dot != std::string::npos) {
      space = name.substr(0, dot);
      name.erase(0, dot + 1);
    }
  }
  const SchemaJson scale = node->contains("scale") ? node->at("scale") : SchemaJson(0U);
  if (text("logicalType") == "decimal" && scale.is_number_unsigned() && scale.get<size_t>() <= kMaxDecimalScale) {
    if (type == "fixed") (*scales)[absl::StrCat(space, ".", name)] = scale.get<size_t>();
    // With a name it is a field, on which the specification ignores a logical type.
    if (type != "bytes" || !name.empty()) return;
    name = absl::StrCat("synod.Decimal", scales->size());
    (*scales)[name] = scale.get<size_t>();
    *node = {{"type", "record"}, {"name", name}, {"fields", {{{"name", "unscaled"}, {"type", "bytes"}}}}};
  } else if (node->is_structured()) {
    for (SchemaJson& child : *node) NameDecimals(&child, space, scales);
  }
}

// `bytes` is a big-endian two's complement.
std::string DecimalText(std::string_view bytes, size_t scale) {
  const bool negative = !bytes.empty() && (bytes[0] & 0x80) != 0;
  std::string digits;  // the least significant first
  for (size_t i = 0; i < bytes.size(); ++i) {
    int carry = static_cast<uint8_t>(negative ? ~bytes[i] : bytes[i]) + (negative && i + 1 == bytes.size() ? 1 : 0);
    for (size_t place = 0; place < digits.size() || carry > 0; ++place, carry /= 10) {
      if (place == digits.size()) digits += '0';
      carry += (digits[place] - '0') * 256;
      digits[place] = static_cast<char>('0' + carry % 10);
    }
  }
  if (digits.size() <= scale) digits.resize(scale + 1, '0');
  if (scale > 0) digits.insert(scale, ".");
  if (negative) digits += '-';
  return {digits.rbegin(), digits.rend()};
}

class AvroPrinter {
 public:
  explicit AvroPrinter(const DecimalScales& scales) : scales_(scales) {}

  absl::Status Print(const avro_value_t& value, int depth) {
    if (depth > kMaxNesting) return absl::InvalidArgumentError("the data is nested more than 100 levels deep");
    if (json_.size() > kMaxJsonBytes) return absl::InvalidArgumentError("its JSON would be larger than 16 MiB");
    const avro_type_t type = avro_value_get_type(&value);
    if (type == AVRO_UNION) {
      avro_value_t branch{};
      avro_value_get_current_branch(&value, &branch);
      return Print(branch, depth);
    }
    if (const size_t* const scale = ScaleOf(value, type)) {
      avro_value_t unscaled = value;
      if (type == AVRO_RECORD) avro_value_get_by_index(&value, 0, &unscaled, nullptr);
      const std::string_view bytes = BytesOf(unscaled);
      if (bytes.size() > kMaxDecimalBytes) return absl::InvalidArgumentError("a decimal has more than 128 bytes");
      PrintString(DecimalText(bytes, *scale));
    } else if (type == AVRO_RECORD || type == AVRO_MAP || type == AVRO_ARRAY) {
      return PrintChildren(value, type != AVRO_ARRAY, depth);
    } else {
      PrintScalar(value, type);
    }
    return absl::OkStatus();
  }
  std::string Take() { return std::move(json_); }

 private:
  static std::string_view BytesOf(const avro_value_t& value) {
    const void* data = nullptr;
    size_t size = 0;
    if (avro_value_get_bytes(&value, &data, &size) != 0) avro_value_get_fixed(&value, &data, &size);
    return {static_cast<const char*>(data), size};
  }

  const size_t* ScaleOf(const avro_value_t& value, avro_type_t type) const {
    if (scales_.empty() || (type != AVRO_RECORD && type != AVRO_FIXED)) return nullptr;
    avro_schema_t schema = avro_value_get_schema(&value);
    const char* const space = avro_schema_namespace(schema);
    const auto found = scales_.find(absl::StrCat(space == nullptr ? "" : space, ".", avro_schema_name(schema)));
    return found == scales_.end() ? nullptr : &found->second;
  }

  absl::Status PrintChildren(const avro_value_t& value, bool named, int depth) {
    size_t size = 0;
    avro_value_get_size(&value, &size);
    json_ += named ? '{' : '[';
    for (size_t i = 0; i < size; ++i) {
      avro_value_t child{};
      const char* name = "";
      avro_value_get_by_index(&value, i, &child, named ? &name : nullptr);
      if (i > 0) json_ += ',';
      if (named) {
        PrintString(name);
        json_ += ':';
      }
      SYNOD_RETURN_IF_ERROR(Print(child, depth + 1));
    }
    json_ += named ? '}' : ']';
    return absl::OkStatus();
  }

  void PrintScalar(const avro_value_t& value, avro_type_t type) {
    int32_t small = 0;
    if (type == AVRO_NULL) {
      json_ += "null";
    } else if (avro_value_get_boolean(&value, &small) == 0) {
      json_ += small != 0 ? "true" : "false";
    } else if (avro_value_get_int(&value, &small) == 0) {
      absl::StrAppend(&json_, small);
    } else if (int64_t large = 0; avro_value_get_long(&value, &large) == 0) {
      absl::StrAppend(&json_, large);
    } else if (float single = 0; avro_value_get_float(&value, &single) == 0) {
      PrintReal(single);
    } else if (double real = 0; avro_value_get_double(&value, &real) == 0) {
      PrintReal(real);
    } else if (avro_value_get_enum(&value, &small) == 0) {
      avro_schema_t schema = avro_value_get_schema(&value);
      const bool listed = small >= 0 && small < avro_schema_enum_number_of_symbols(schema);
      listed ? PrintString(avro_schema_enum_get(schema, small)) : absl::StrAppend(&json_, small);
    } else if (type == AVRO_STRING) {
      const char* text = nullptr;
      size_t size = 0;  // with the terminator
      avro_value_get_string(&value, &text, &size);
      PrintString({text, size - 1});
    } else {
      PrintString(absl::Base64Escape(Sv(BytesOf(value))));
    }
  }

  template <typename Real>
  void PrintReal(Real number) {
    if (!std::isfinite(number)) return PrintString(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
    std::array<char, 32> text{};
    json_.append(text.begin(), std::to_chars(text.begin(), text.end(), number).ptr);
  }

  void PrintString(std::string_view text) {
    json_ += SchemaJson(text).dump(-1, ' ', false, SchemaJson::error_handler_t::replace);
  }

  const DecimalScales& scales_;
  std::string json_;
};

absl::Status AvroError(const char* what) { return absl::InvalidArgumentError(absl::StrCat(what, avro_strerror())); }

absl::StatusOr<std::string> AvroToJson(avro_value_iface_t* wrapper, size_t references, const DecimalScales& scales,
                                       std::string_view payload) {
  const std::string bytes = std::string(references, '\0').append(payload);
  const std::unique_ptr<avro_reader_t_, decltype(&avro_reader_free)> reader(
      avro_reader_memory(bytes.data(), std::ssize(bytes)), &avro_reader_free);
  avro_value_t value{};
  if (avro_generic_value_new(wrapper, &value) != 0) return AvroError("");
  const std::unique_ptr<avro_value_t, decltype(&avro_value_decref)> owner(&value, &avro_value_decref);
  if (avro_value_read(reader.get(), &value) != 0) return AvroError("the bytes do not match the schema: ");
  if (avro_skip(reader.get(), 1) == 0)
    return absl::InvalidArgumentError("the bytes do not match the schema: some are left over");
  avro_value_t field{};
  avro_value_get_by_index(&value, references, &field, nullptr);
  AvroPrinter printer(scales);
  SYNOD_RETURN_IF_ERROR(printer.Print(field, 0));
  return printer.Take();
}

}  // namespace

// The library resolves names only within one schema. So this parses a record that has an array of each referenced type,
// which is always empty, and then the schema itself.
absl::StatusOr<ToJson> CompileAvro(const std::vector<SchemaText>& texts) {
  DecimalScales scales;
  SchemaJson fields = SchemaJson::array();
  for (const SchemaText& source : texts) {
    SchemaJson type = SchemaJson::parse(source.text, nullptr, /*allow_exceptions=*/false);
    if (type.is_discarded()) return absl::InvalidArgumentError("the Avro schema is not JSON");
    NameDecimals(&type, "", &scales);
    if (&source != &texts.back()) type = {{"type", "array"}, {"items", std::move(type)}};
    fields.push_back({{"name", absl::StrCat("field", fields.size())}, {"type", std::move(type)}});
  }
  const std::string text = SchemaJson{{"type", "record"}, {"name", "SynodWrapper"}, {"fields", fields}}.dump();
  avro_schema_t schema = nullptr;
  if (avro_schema_from_json_length(text.data(), text.size(), &schema) != 0)
    return AvroError("the Avro schema cannot be parsed: ");
  avro_value_iface_t* const generic = avro_generic_class_from_schema(schema);
  avro_schema_decref(schema);
  if (generic == nullptr) return AvroError("the Avro schema cannot be used: ");
  const std::shared_ptr<avro_value_iface_t> wrapper(generic, [](auto* iface) { avro_value_iface_decref(iface); });
  return [wrapper, scales, references = texts.size() - 1](std::string_view payload) {
    return AvroToJson(wrapper.get(), references, scales, payload);
  };
}

}  // namespace synod::schemas
