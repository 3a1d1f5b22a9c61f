#include "broker/protocol/wire.h"

#include <algorithm>
#include <bit>

namespace synod::broker::protocol {

// ---- Reader ----

double Reader::F64() { return std::bit_cast<double>(I64()); }

TopicId Reader::Uuid() {
  TopicId id;
  if (remaining() < id.bytes.size()) {
    Fail();
    return id;
  }
  std::memcpy(id.bytes.data(), at_, id.bytes.size());
  at_ += id.bytes.size();
  return id;
}

uint32_t Reader::Uvarint() {
  uint64_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    const uint8_t byte = Integer<uint8_t>();
    value |= static_cast<uint64_t>(byte & 0x7f) << shift;
    if ((byte & 0x80) != 0) continue;
    if (value <= UINT32_MAX) return static_cast<uint32_t>(value);
    break;
  }
  Fail();
  return 0;
}

std::optional<std::string_view> Reader::Sized(int64_t size, bool null_allowed) {
  if (size == -1 && null_allowed && ok_) return std::nullopt;
  if (size < 0 || static_cast<uint64_t>(size) > remaining()) {
    Fail();
    return std::string_view();
  }
  const std::string_view value(at_, static_cast<size_t>(size));
  at_ += size;
  return value;
}

std::optional<std::string_view> Reader::NullableString(bool allowed) {
  return Sized(flexible_ ? int64_t{Uvarint()} - 1 : I16(), allowed);
}

std::optional<std::string_view> Reader::NullableBytes(bool allowed) {
  return Sized(flexible_ ? int64_t{Uvarint()} - 1 : I32(), allowed);
}

int32_t Reader::Count(size_t element_bytes, bool null_allowed) {
  const int64_t count = flexible_ ? int64_t{Uvarint()} - 1 : I32();
  if (count == -1 && null_allowed && ok_) return -1;
  if (count < 0 || count > kArrayElementsMax || static_cast<size_t>(count) > remaining() ||
      static_cast<size_t>(count) * element_bytes > array_bytes_left_) {
    Fail();
    return 0;
  }
  array_bytes_left_ -= static_cast<size_t>(count) * element_bytes;
  return static_cast<int32_t>(count);
}

namespace {

template <typename T, typename Next>
bool ReadValues(Reader& in, bool null_allowed, std::vector<T>* out, Next next) {
  const int32_t count = in.Count(sizeof(T), null_allowed);
  out->resize(static_cast<size_t>(std::max(count, 0)));
  for (T& value : *out) value = next();
  return count >= 0;
}

}  // namespace

bool Reader::List(std::vector<int8_t>* out, bool null_allowed) {
  return ReadValues(*this, null_allowed, out, [this] { return I8(); });
}

bool Reader::List(std::vector<int32_t>* out, bool null_allowed) {
  return ReadValues(*this, null_allowed, out, [this] { return I32(); });
}

bool Reader::List(std::vector<int64_t>* out, bool null_allowed) {
  return ReadValues(*this, null_allowed, out, [this] { return I64(); });
}

bool Reader::List(std::vector<std::string>* out, bool null_allowed) {
  return ReadValues(*this, null_allowed, out, [this] { return String(); });
}

uint32_t Reader::TagCount() {
  if (!flexible_) return 0;
  const uint32_t count = Uvarint();
  if (count <= kTaggedFieldsMax) return count;
  Fail();
  return 0;
}

Reader::Tag Reader::EnterTag() {
  Tag tag;
  tag.number = Uvarint();
  const uint32_t size = Uvarint();
  if (size > remaining()) Fail();
  tag.message_end = end_;
  if (ok_) end_ = at_ + size;
  tag.value_end = end_;
  return tag;
}

void Reader::LeaveTag(const Tag& tag) {
  end_ = tag.message_end;
  at_ = ok_ ? tag.value_end : end_;
}

void Reader::SkipTagsSlowly() {
  for (uint32_t left = TagCount(); left > 0 && ok_; --left) LeaveTag(EnterTag());
}

// ---- Writer ----

void Writer::Flush() {
  out_->append(small_, used_);
  used_ = 0;
}

void Writer::Raw(std::string_view bytes) {
  if (sizeof small_ - used_ < bytes.size()) Flush();
  if (bytes.size() > sizeof small_) {
    out_->append(bytes);
    return;
  }
  std::copy(bytes.begin(), bytes.end(), small_ + used_);
  used_ += bytes.size();
}

void Writer::F64(double value) { I64(std::bit_cast<int64_t>(value)); }

void Writer::Uuid(const TopicId& value) {
  Raw(std::string_view(reinterpret_cast<const char*>(value.bytes.data()), value.bytes.size()));
}

void Writer::Uvarint(uint32_t value) {
  for (; value >= 0x80; value >>= 7) Integer(static_cast<uint8_t>(value | 0x80));
  Integer(static_cast<uint8_t>(value));
}

void Writer::String(std::string_view value) {
  value = value.substr(0, flexible_ ? INT32_MAX : INT16_MAX);
  flexible_ ? Uvarint(static_cast<uint32_t>(value.size() + 1)) : I16(static_cast<int16_t>(value.size()));
  Raw(value);
}

void Writer::Bytes(std::string_view value) {
  Count(value.size());
  Raw(value);
}

void Writer::Null(bool allowed, bool string) {
  const int32_t length = allowed ? -1 : 0;
  if (flexible_) return Uvarint(static_cast<uint32_t>(length + 1));
  string ? I16(static_cast<int16_t>(length)) : I32(length);
}

void Writer::Count(size_t elements) {
  flexible_ ? Uvarint(static_cast<uint32_t>(elements + 1)) : I32(static_cast<int32_t>(elements));
}

void Writer::List(const std::vector<int8_t>& values) {
  Count(values.size());
  for (const int8_t value : values) I8(value);
}

void Writer::List(const std::vector<int32_t>& values) {
  Count(values.size());
  for (const int32_t value : values) I32(value);
}

void Writer::List(const std::vector<int64_t>& values) {
  Count(values.size());
  for (const int64_t value : values) I64(value);
}

void Writer::List(const std::vector<std::string>& values) {
  Count(values.size());
  for (const std::string& value : values) String(value);
}

size_t Writer::BeginTag(uint32_t number) {
  Uvarint(number);
  Flush();
  return out_->size();
}

// The size stands before the value and is known after it; tagged values are small, so that they may be moved.
void Writer::EndTag(size_t at) {
  Flush();
  std::string size;
  Writer(&size, flexible_).Uvarint(static_cast<uint32_t>(out_->size() - at));
  out_->insert(at, size);
}

}  // namespace synod::broker::protocol
