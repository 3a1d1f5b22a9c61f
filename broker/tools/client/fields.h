// Reads and writes the fields of Kafka's messages. Strings and arrays have the compact encoding of flexible versions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace synod::kafka {

// Past the end, it returns zeros and ok() is false.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}
  bool ok() const { return ok_; }

  std::string_view Bytes(uint64_t count) {
    ok_ = ok_ && count <= rest_.size();
    const std::string_view bytes = rest_.substr(0, ok_ ? count : 0);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  // Without sign extension.
  int64_t Integer(size_t width) {
    uint64_t value = 0;
    for (const char byte : Bytes(width)) value = value << 8 | static_cast<uint8_t>(byte);
    return static_cast<int64_t>(value);
  }
  int16_t Int16() { return static_cast<int16_t>(Integer(2)); }
  int32_t Int32() { return static_cast<int32_t>(Integer(4)); }
  // Of an array or string. Null has length 0.
  uint64_t Length() { return std::max<uint64_t>(Varint(), 1) - 1; }
  std::string_view String() { return Bytes(Length()); }
  std::optional<std::string> NullableString() {
    const uint64_t length = Varint();
    return length == 0 ? std::nullopt : std::optional<std::string>(Bytes(length - 1));
  }
  // Calls `read()` for each struct of an array, and skips the struct's tagged fields.
  template <typename Function>
  void ForEach(const Function& read) {
    for (uint64_t left = Length(); ok_ && left > 0; --left) {
      read();
      SkipTags();
    }
  }
  void SkipTags() {
    for (uint64_t tags = Varint(); ok_ && tags > 0; --tags) {
      Varint();
      Bytes(Varint());
    }
  }

 private:
  uint64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 35; shift += 7) {
      const auto byte = static_cast<uint64_t>(Integer(1));
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return value;
  }

  std::string_view rest_;
  bool ok_ = true;
};

class FieldWriter {
 public:
  const std::string& bytes() const { return bytes_; }

  FieldWriter& Integer(int64_t value, size_t width) {
    while (width-- > 0) bytes_.push_back(static_cast<char>(value >> (8 * width)));
    return *this;
  }
  FieldWriter& Length(size_t length) {
    for (++length; length >= 0x80; length >>= 7) bytes_.push_back(static_cast<char>(length | 0x80));
    return Integer(static_cast<int64_t>(length), 1);
  }
  FieldWriter& String(std::string_view text) {
    Length(text.size()).bytes_.append(text);
    return *this;
  }
  FieldWriter& Null() { return Integer(0, 1); }
  FieldWriter& NoTags() { return Integer(0, 1); }

 private:
  std::string bytes_;
};

}  // namespace synod::kafka
