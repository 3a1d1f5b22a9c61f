#include "broker/tools/schemas/json_writer.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "broker/tools/schemas/formats.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/utf8.h"

namespace synod::schemas {

void JsonWriter::Token(std::string_view text) {
  if (!json_.empty() && json_.back() != '[' && json_.back() != '{' && json_.back() != ':') json_ += ',';
  json_ += text;
}

void JsonWriter::String(std::string_view text) {
  utf8_ = utf8_ && IsUtf8(text);
  Token(nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

void JsonWriter::Name(std::string_view name) {
  String(name);
  json_ += ':';
}

void JsonWriter::Base64(std::string_view bytes) { Token('"' + absl::Base64Escape(Sv(bytes)) + '"'); }

void JsonWriter::Real(double number, std::string_view digits) {
  if (std::isfinite(number)) return Token(digits);
  String(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
}

bool JsonWriter::Decimal(std::string_view unscaled, int64_t scale) {
  // Enough for PostgreSQL's NUMERIC(1000). The conversion takes quadratic time.
  constexpr int64_t kMaxBytes = 416, kMaxScale = 1000;
  if (std::ssize(unscaled) > kMaxBytes || scale > kMaxScale || scale < -kMaxScale) return false;
  const bool negative = !unscaled.empty() && (unscaled[0] & 0x80) != 0;
  std::string digits;  // the least significant first
  for (size_t i = 0; i < unscaled.size(); ++i) {
    int carry = static_cast<uint8_t>(negative ? ~unscaled[i] : unscaled[i]);
    if (negative && i + 1 == unscaled.size()) ++carry;
    for (size_t place = 0; place < digits.size() || carry > 0; ++place, carry /= 10) {
      if (place == digits.size()) digits += '0';
      carry += (digits[place] - '0') * 256;
      digits[place] = static_cast<char>('0' + carry % 10);
    }
  }
  if (scale < 0 && !digits.empty()) digits.insert(0, -scale, '0');
  digits.resize(std::max<int64_t>({std::ssize(digits), scale + 1, 1}), '0');
  if (scale > 0) digits.insert(scale, ".");
  if (negative) digits += '-';
  String(std::string(digits.rbegin(), digits.rend()));
  return true;
}

absl::Status JsonWriter::Check(int depth) const {
  if (depth > kMaxNesting) return absl::InvalidArgumentError("the data is nested more than 100 levels deep");
  if (json_.size() > kMaxJsonBytes) return absl::InvalidArgumentError("its JSON would be larger than 16 MiB");
  return utf8_ ? absl::OkStatus() : absl::InvalidArgumentError("a string in it is not UTF-8");
}

}  // namespace synod::schemas
