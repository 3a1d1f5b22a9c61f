// The primitive types of Kafka's protocol (specification, section 3), read with every length checked before anything is
// allocated for it. Integers are big-endian. In the *flexible* versions of a message lengths are compact (a varint of
// length + 1, 0 is null) and every struct ends with tagged fields. What is above single values is generated
// (messages.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/model/ids.h"

namespace synod::broker::protocol {

// Limits of one message, as Kafka 4.4 has them; the last is ours.
inline constexpr int64_t kArrayElementsMax = 1'000'000;
inline constexpr uint32_t kTaggedFieldsMax = 10'000;
inline constexpr size_t kArrayBytesMax = 256 << 20;  // of all its arrays in memory, strings not counted

// Reads from bytes owned by somebody else; what it returns as string_view points into them. The first value that is cut
// short, too long or null where it must not be makes it fail for good: later reads return zeros and empty views, so
// that a decoder checks ok() once at its end.
class Reader {
 public:
  // `max_array_bytes` can only lower kArrayBytesMax.
  Reader(std::string_view in, bool flexible, size_t max_array_bytes = kArrayBytesMax)
      : at_(in.data()),
        end_(in.data() + in.size()),
        array_bytes_left_(std::min(max_array_bytes, kArrayBytesMax)),
        flexible_(flexible) {}

  bool Bool() { return I8() != 0; }
  int8_t I8() { return static_cast<int8_t>(Integer<uint8_t>()); }
  int16_t I16() { return static_cast<int16_t>(Integer<uint16_t>()); }
  int32_t I32() { return static_cast<int32_t>(Integer<uint32_t>()); }
  int64_t I64() { return static_cast<int64_t>(Integer<uint64_t>()); }
  double F64();
  TopicId Uuid();
  uint32_t Uvarint();

  std::string_view String() { return NullableString(false).value_or(std::string_view()); }
  std::string_view Bytes() { return NullableBytes(false).value_or(std::string_view()); }
  // nullopt: null. Null fails if `allowed` says that this version has none.
  std::optional<std::string_view> NullableString(bool allowed = true);
  std::optional<std::string_view> NullableBytes(bool allowed = true);

  // The number of elements that follow, -1 for null. Each takes at least one byte of the input and `element_bytes` of
  // memory; more than the input or the limits allow fails, and the answer is 0.
  int32_t Count(size_t element_bytes, bool null_allowed);
  // A list of values; false: it is null, and `out` empty.
  bool List(std::vector<int8_t>* out, bool null_allowed = false);
  bool List(std::vector<int32_t>* out, bool null_allowed = false);
  bool List(std::vector<int64_t>* out, bool null_allowed = false);
  bool List(std::vector<std::string>* out, bool null_allowed = false);

  // Tagged fields, which end a struct of a flexible version:
  //   for (uint32_t left = in.TagCount(); left > 0 && in.ok(); --left) {
  //     const Reader::Tag tag = in.EnterTag();
  //     ... read the value if tag.number is known ...
  //     in.LeaveTag(tag);  // passes what was not read of it
  //   }
  struct Tag {
    uint32_t number = 0;
    const char* value_end = nullptr;
    const char* message_end = nullptr;
  };
  uint32_t TagCount();  // 0 in other versions
  Tag EnterTag();
  void LeaveTag(const Tag& tag);
  void SkipTags() {
    if (flexible_) SkipTagsSlowly();
  }

  std::string_view rest() const { return {at_, remaining()}; }
  size_t remaining() const { return static_cast<size_t>(end_ - at_); }
  bool ok() const { return ok_; }
  void Fail() {
    ok_ = false;
    at_ = end_;
  }

 private:
  template <typename Unsigned>
  Unsigned Integer() {
    if (remaining() < sizeof(Unsigned)) {
      Fail();
      return 0;
    }
    Unsigned value = 0;
    for (size_t i = 0; i < sizeof value; ++i) value = static_cast<Unsigned>(value << 8 | static_cast<uint8_t>(at_[i]));
    at_ += sizeof value;
    return value;
  }
  std::optional<std::string_view> Sized(int64_t size, bool null_allowed);
  void SkipTagsSlowly();

  const char* at_;
  const char* end_;
  size_t array_bytes_left_;
  const bool flexible_;
  bool ok_ = true;
};

// Appends to a string of the caller's, which is whole once the Writer is gone. Small values are gathered before they go
// there.
class Writer {
 public:
  Writer(std::string* out, bool flexible) : out_(out), flexible_(flexible) {}
  ~Writer() { Flush(); }
  Writer(const Writer&) = delete;

  void Bool(bool value) { Integer<uint8_t>(value ? 1 : 0); }
  void I8(int8_t value) { Integer(static_cast<uint8_t>(value)); }
  void I16(int16_t value) { Integer(static_cast<uint16_t>(value)); }
  void I32(int32_t value) { Integer(static_cast<uint32_t>(value)); }
  void I64(int64_t value) { Integer(static_cast<uint64_t>(value)); }
  void F64(double value);
  void Uuid(const TopicId& value);
  void Uvarint(uint32_t value);

  // A string longer than the format can say (32,767 bytes, in flexible versions 2 GB) is cut: such a text is for
  // people.
  void String(std::string_view value);
  void Bytes(std::string_view value);
  void Null(bool allowed, bool string);
  // Null is written as empty if `allowed` says that this version has no null.
  template <typename Text>
  void NullableString(const std::optional<Text>& value, bool allowed = true) {
    value ? String(*value) : Null(allowed, /*string=*/true);
  }
  template <typename Text>
  void NullableBytes(const std::optional<Text>& value, bool allowed = true) {
    value ? Bytes(*value) : Null(allowed, /*string=*/false);
  }

  void Count(size_t elements);
  void List(const std::vector<int8_t>& values);
  void List(const std::vector<int32_t>& values);
  void List(const std::vector<int64_t>& values);
  void List(const std::vector<std::string>& values);

  // The tagged fields of a struct: their number, then for each `size_t at = BeginTag(number)`, the value, EndTag(at),
  // in the order of the numbers. Writes nothing in versions that are not flexible; then there may be no tags.
  void TagCount(uint32_t count) {
    if (flexible_) Uvarint(count);
  }
  size_t BeginTag(uint32_t number);
  void EndTag(size_t at);

  bool flexible() const { return flexible_; }

 private:
  template <typename Unsigned>
  void Integer(Unsigned value) {
    if (sizeof small_ - used_ < sizeof value) Flush();
    for (size_t i = 0; i < sizeof value; ++i)
      small_[used_ + i] = static_cast<char>(value >> (8 * (sizeof value - 1 - i)));
    used_ += sizeof value;
  }
  void Raw(std::string_view bytes);
  void Flush();

  std::string* const out_;
  const bool flexible_;
  size_t used_ = 0;
  char small_[256];
};

}  // namespace synod::broker::protocol
