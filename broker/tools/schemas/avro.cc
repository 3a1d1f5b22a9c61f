// Avro as plain JSON: a union is its value, a decimal is a string of digits, and other bytes are base64.
#include <array>
#include <bit>
#include <charconv>
#include <memory>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/civil_time.h"
#include "broker/tools/schemas/avro_schema.h"
#include "broker/tools/schemas/formats.h"
#include "broker/tools/schemas/json_writer.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

absl::Status AvroMismatch(const std::string& why) {
  return absl::InvalidArgumentError("the bytes do not match the schema: " + why);
}

uint64_t LittleEndianNumber(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = bytes.size(); i > 0; --i) number = number << 8 | static_cast<uint8_t>(bytes[i - 1]);
  return number;
}

// ISO 8601. nullopt: the number is no time, or lies outside the day or the years 1 to 9999.
std::optional<std::string> AvroTimeText(const AvroType& type, int64_t number) {
  constexpr int64_t kDay = 86400, kFirstDay = -719162, kLastDay = 2932896;
  if (type.logical == AvroType::kNone) return std::nullopt;
  int64_t per_second = 1;
  for (int64_t i = 0; i < type.scale; ++i) per_second *= 10;
  const int64_t per_day = type.logical == AvroType::kDate ? 1 : per_second * kDay;
  const int64_t day = number / per_day - (number % per_day < 0 ? 1 : 0), rest = (number % per_day + per_day) % per_day;
  if (day < kFirstDay || day > kLastDay || (type.logical == AvroType::kTime && day != 0)) return std::nullopt;
  const absl::CivilSecond at = absl::CivilSecond(1970) + (day * kDay + rest / per_second);
  const std::string date = absl::StrFormat("%04d-%02d-%02d", at.year(), at.month(), at.day());
  const std::string time = absl::StrFormat("%02d:%02d:%02d.%0*d", at.hour(), at.minute(), at.second(),
                                           static_cast<int>(type.scale), rest % per_second);
  if (type.logical == AvroType::kDate) return date;
  if (type.logical == AvroType::kTime) return time;
  return absl::StrCat(date, "T", time, type.logical == AvroType::kTimestamp ? "Z" : "");
}

// Avro's binary encoding of numbers and lengths.
class AvroInput {
 public:
  explicit AvroInput(std::string_view bytes) : rest_(bytes) {}

  absl::StatusOr<std::string_view> Fixed(int64_t size) {
    if (size < 0) return AvroMismatch("a length is negative");
    if (size > std::ssize(rest_)) return AvroMismatch("they end too early");
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  absl::StatusOr<int64_t> Long() {
    uint64_t zigzag = 0;
    for (int shift = 0;; shift += 7) {
      if (rest_.empty()) return AvroMismatch("they end too early");
      const auto byte = static_cast<uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      if (shift == 63 && byte > 1) return AvroMismatch("a number has more than 64 bits");
      zigzag |= uint64_t{byte & 0x7FU} << shift;
      if (byte < 0x80) return static_cast<int64_t>(zigzag >> 1) ^ -static_cast<int64_t>(zigzag & 1);
    }
  }

  absl::StatusOr<std::string_view> Bytes() {
    SYNOD_ASSIGN_OR_RETURN(const int64_t size, Long());
    return Fixed(size);
  }

  absl::StatusOr<int64_t> Index(int64_t count, const char* what) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t index, Long());
    if (index < 0 || index >= count) return AvroMismatch(absl::StrCat(what, " ", index));
    return index;
  }

  bool empty() const { return rest_.empty(); }

 private:
  std::string_view rest_;
};

// Prints one payload.
class AvroPrinter {
 public:
  AvroPrinter(std::string_view payload, JsonStyle style) : payload_(payload), input_(payload), style_(style) {}

  absl::StatusOr<std::string> ToJson(const AvroType& type) {
    if (type.kind == AvroType::kBytes) {
      // Confluent's serializers write a value of this schema without its length.
      SYNOD_RETURN_IF_ERROR(PrintBytes(type, payload_));
    } else {
      SYNOD_RETURN_IF_ERROR(Print(type, 0));
      if (!input_.empty()) return AvroMismatch("some are left over");
    }
    SYNOD_RETURN_IF_ERROR(json_.Check(0));
    return json_.Take();
  }

 private:
  absl::Status Print(const AvroType& type, int depth) {
    SYNOD_RETURN_IF_ERROR(json_.Check(depth));
    switch (type.kind) {
      case AvroType::kNull:
        json_.Token("null");
        break;
      case AvroType::kBoolean: {
        SYNOD_ASSIGN_OR_RETURN(const std::string_view byte, input_.Fixed(1));
        if (LittleEndianNumber(byte) > 1) return AvroMismatch("a boolean is neither 0 nor 1");
        json_.Token(byte[0] == 1 ? "true" : "false");
        break;
      }
      case AvroType::kInteger: {
        SYNOD_ASSIGN_OR_RETURN(const int64_t number, input_.Long());
        const auto time = style_ == JsonStyle::kForPeople ? AvroTimeText(type, number) : std::nullopt;
        time.has_value() ? json_.String(*time) : json_.Token(absl::StrCat(number));
        break;
      }
      case AvroType::kFloat:
        return PrintReal<float, uint32_t>();
      case AvroType::kDouble:
        return PrintReal<double, uint64_t>();
      case AvroType::kString:
      case AvroType::kBytes:
      case AvroType::kFixed: {
        SYNOD_ASSIGN_OR_RETURN(const std::string_view bytes,
                               type.kind == AvroType::kFixed ? input_.Fixed(type.size) : input_.Bytes());
        return PrintBytes(type, bytes);
      }
      case AvroType::kEnum: {
        SYNOD_ASSIGN_OR_RETURN(const int64_t symbol, input_.Index(std::ssize(type.names), "an enum has no symbol"));
        json_.String(type.names[symbol]);
        break;
      }
      case AvroType::kUnion: {
        SYNOD_ASSIGN_OR_RETURN(const int64_t branch, input_.Index(std::ssize(type.children), "a union has no branch"));
        return Print(*type.children[branch], depth);
      }
      case AvroType::kRecord:
        json_.Token("{");
        for (size_t i = 0; i < type.names.size(); ++i) {
          json_.Name(type.names[i]);
          SYNOD_RETURN_IF_ERROR(Print(*type.children[i], depth + 1));
        }
        json_.Close('}');
        break;
      case AvroType::kArray:
      case AvroType::kMap:
        return PrintBlocks(*type.children.front(), type.kind == AvroType::kMap, depth);
    }
    return absl::OkStatus();
  }

  // Each block begins with its count, and the last is empty. A negative count is followed by the block's size.
  absl::Status PrintBlocks(const AvroType& item, bool is_map, int depth) {
    json_.Token(is_map ? "{" : "[");
    while (true) {
      SYNOD_ASSIGN_OR_RETURN(int64_t count, input_.Long());
      if (count == 0) break;
      if (count < 0) SYNOD_RETURN_IF_ERROR(input_.Long().status());
      for (; count != 0; count += count < 0 ? 1 : -1) {
        if (is_map) {
          SYNOD_ASSIGN_OR_RETURN(const std::string_view key, input_.Bytes());
          json_.Name(key);
        }
        SYNOD_RETURN_IF_ERROR(Print(item, depth + 1));
      }
    }
    json_.Close(is_map ? '}' : ']');
    return absl::OkStatus();
  }

  template <typename Real, typename Bits>
  absl::Status PrintReal() {
    SYNOD_ASSIGN_OR_RETURN(const std::string_view bytes, input_.Fixed(sizeof(Real)));
    const auto number = std::bit_cast<Real>(static_cast<Bits>(LittleEndianNumber(bytes)));
    std::array<char, 32> text{};
    json_.Real(number, {text.data(), std::to_chars(text.begin(), text.end(), number).ptr});
    return absl::OkStatus();
  }

  absl::Status PrintBytes(const AvroType& type, std::string_view bytes) {
    if (type.kind == AvroType::kString) {
      json_.String(bytes);
    } else if (type.logical == AvroType::kDecimal) {
      if (!json_.Decimal(bytes, type.scale)) return absl::InvalidArgumentError("a decimal has more than 1,000 digits");
    } else if (style_ != JsonStyle::kForPeople || !PrintForPeople(type, bytes)) {
      json_.Base64(bytes);
    }
    return absl::OkStatus();
  }

  // False, with nothing written: the bytes have no readable form.
  bool PrintForPeople(const AvroType& type, std::string_view bytes) {
    if (type.logical == AvroType::kUuid) {
      std::string uuid = absl::BytesToHexString(Sv(bytes));
      for (const size_t at : {8, 13, 18, 23}) uuid.insert(at, "-");
      json_.String(uuid);
      return true;
    }
    if (type.logical == AvroType::kDuration) {
      const auto part = [bytes](size_t index) { return LittleEndianNumber(bytes.substr(index * 4, 4)); };
      json_.String(absl::StrFormat("P%dM%dDT%d.%03dS", part(0), part(1), part(2) / 1000, part(2) % 1000));
      return true;
    }
    if (type.logical != AvroType::kBigDecimal) return false;
    AvroInput parts(bytes);
    const absl::StatusOr<std::string_view> unscaled = parts.Bytes();
    const absl::StatusOr<int64_t> scale = parts.Long();
    return unscaled.ok() && scale.ok() && parts.empty() && json_.Decimal(*unscaled, *scale);
  }

  const std::string_view payload_;
  AvroInput input_;
  const JsonStyle style_;
  JsonWriter json_;
};

}  // namespace

absl::StatusOr<ToJson> CompileAvro(const std::vector<SchemaText>& texts, JsonStyle style) {
  const auto schema = std::make_shared<AvroSchema>();
  const AvroType* type = nullptr;
  for (const SchemaText& source : texts) {
    SYNOD_ASSIGN_OR_RETURN(type, schema->Add(source.text));
  }
  return [schema, type, style](std::string_view payload) { return AvroPrinter(payload, style).ToJson(*type); };
}

}  // namespace synod::schemas
