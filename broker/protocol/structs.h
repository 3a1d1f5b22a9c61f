// What the generated messages.cc is made of besides wire.h: lists of structs. A struct has two functions found by its
// type, Read(Reader&, version, T*) and Write(Writer&, version, const T&).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "broker/protocol/wire.h"

namespace synod::broker::protocol {

// Not emplace(): clang holds that a struct with default values cannot be made without arguments where it is nested in
// the one that has it.
template <typename T>
T* Present(std::optional<T>* field) {
  *field = T();
  return &**field;
}

template <typename T>
void ReadStructs(Reader& in, int16_t version, std::vector<T>* out) {
  *out = std::vector<T>(static_cast<size_t>(in.Count(sizeof(T), /*null_allowed=*/false)));
  for (T& element : *out) {
    if (!in.ok()) return;
    Read(in, version, &element);
  }
}

template <typename T>
void ReadStructs(Reader& in, int16_t version, bool null_allowed, std::optional<std::vector<T>>* out) {
  const int32_t count = in.Count(sizeof(T), null_allowed);
  if (count < 0) return out->reset();
  for (T& element : out->emplace(static_cast<size_t>(count))) {
    if (!in.ok()) return;
    Read(in, version, &element);
  }
}

template <typename T>
void WriteStructs(Writer& out, int16_t version, const std::vector<T>& elements) {
  out.Count(elements.size());
  for (const T& element : elements) Write(out, version, element);
}

template <typename T>
void WriteStructs(Writer& out, int16_t version, bool null_allowed, const std::optional<std::vector<T>>& elements) {
  elements ? WriteStructs(out, version, *elements) : out.Null(null_allowed, /*string=*/false);
}

template <typename T>
void WriteNullableStruct(Writer& out, int16_t version, const std::optional<T>& value) {
  out.I8(value ? 1 : -1);
  if (value) Write(out, version, *value);
}

// Lists of values that may be null.
template <typename T>
void ReadList(Reader& in, std::optional<std::vector<T>>* out) {
  if (!in.List(&out->emplace(), /*null_allowed=*/true)) out->reset();
}

template <typename T>
void WriteList(Writer& out, const std::optional<std::vector<T>>& values) {
  values ? out.List(*values) : out.Null(/*allowed=*/true, /*string=*/false);
}

// Before a message with `records`: its string grows once.
void MakeRoom(size_t record_bytes, std::string* out);
// Why a message is not decoded. `known`: the version is one of the table's.
absl::Status Malformed(std::string_view message, int16_t version, bool known);

}  // namespace synod::broker::protocol
