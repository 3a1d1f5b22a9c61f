// The JSON that the Avro and Protobuf decoders write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"

namespace synod::schemas {

// Writes values one after another, and puts the commas between them.
class JsonWriter {
 public:
  // `text` is a number, a keyword or an opening bracket.
  void Token(std::string_view text);
  void Close(char bracket) { json_ += bracket; }
  // Bytes that are not UTF-8 make Check fail.
  void String(std::string_view text);
  void Name(std::string_view name);
  void Base64(std::string_view bytes);
  // Writes `digits`, or a string if the number is not finite.
  void Real(double number, std::string_view digits);
  // `unscaled` is a big-endian two's complement. False, with nothing written: it has more than about 1,000 digits.
  bool Decimal(std::string_view unscaled, int64_t scale);

  // InvalidArgument: the JSON is too large, a string was not UTF-8, or `depth` is above the limit.
  absl::Status Check(int depth) const;
  std::string Take() { return std::move(json_); }

 private:
  std::string json_;
  bool utf8_ = true;
};

}  // namespace synod::schemas
