// The layout of one record. The functions take a FieldCursor, or a class with the same methods that reads a stream.
// They return what is wrong with the record; empty: nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/model/record_batch.h"

namespace synod::broker {

// Reads the fields of a record. As in Java's reader, an int takes at most 5 bytes and a long at most 10.
class FieldCursor {
 public:
  using Field = std::optional<std::string_view>;

  explicit FieldCursor(std::string_view bytes) : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  size_t left() const { return static_cast<size_t>(end_ - at_); }
  std::string_view rest() const { return {at_, left()}; }

  bool Long(int64_t* value) {
    uint64_t raw = 0;
    if (!Unsigned(10, &raw)) return false;
    *value = static_cast<int64_t>(raw >> 1) ^ -static_cast<int64_t>(raw & 1);
    return true;
  }
  bool Int(int32_t* value) {
    uint64_t raw = 0;
    if (!Unsigned(5, &raw) || raw > UINT32_MAX) return false;
    *value = static_cast<int32_t>(raw >> 1) ^ -static_cast<int32_t>(raw & 1);
    return true;
  }
  // A length and that many bytes; -1 is null.
  bool Bytes(Field* bytes) {
    int32_t size = 0;
    if (!Int(&size)) return false;
    if (size < 0) {
      bytes->reset();
      return size == -1;
    }
    if (static_cast<size_t>(size) > left()) return false;
    *bytes = std::string_view(at_, static_cast<size_t>(size));
    at_ += size;
    return true;
  }

 private:
  bool Unsigned(int max_bytes, uint64_t* value) {
    // Nearly all take one or two bytes.
    if (left() >= 2) {
      const auto first = static_cast<uint8_t>(at_[0]);
      const auto second = static_cast<uint8_t>(at_[1]);
      if (first < 0x80) {
        *value = first;
        ++at_;
        return true;
      }
      if (second < 0x80) {
        *value = (first & 0x7fu) | (uint64_t{second} << 7);
        at_ += 2;
        return true;
      }
    }
    for (int i = 0; i < max_bytes && at_ != end_; ++i) {
      const auto byte = static_cast<uint8_t>(*at_++);
      *value |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
      if (byte < 0x80) return true;
    }
    return false;
  }

  const char* at_;
  const char* end_;
};

// Reads what is between the attributes and the headers. Of `record` it sets the two deltas.
template <typename Cursor>
std::string_view ReadRecordFields(Cursor& fields, Record* record, typename Cursor::Field* key,
                                  typename Cursor::Field* value) {
  if (!fields.Long(&record->timestamp_delta)) return "its timestamp delta is not a varint";
  if (!fields.Int(&record->offset_delta) || record->offset_delta < 0) return "its offset delta is invalid";
  if (!fields.Bytes(key)) return "its key does not fit into the record";
  if (!fields.Bytes(value)) return "its value does not fit into the record";
  return {};
}

// Calls `visit(key, value)` with each header, until it returns false. The key is never null.
template <typename Cursor, typename Visit>
std::string_view VisitHeaders(Cursor& fields, const Visit& visit) {
  int32_t count = 0;
  if (!fields.Int(&count) || count < 0) return "its number of headers is missing or negative";
  for (; count > 0; --count) {
    typename Cursor::Field key, value;
    if (!fields.Bytes(&key) || !key) return "a header key is null or does not fit into the record";
    if (!fields.Bytes(&value)) return "a header value does not fit into the record";
    if (!visit(key, value)) return {};
  }
  if (fields.left() != 0) return "it is longer than its fields";
  return {};
}

}  // namespace synod::broker
