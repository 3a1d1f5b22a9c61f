// Which records a search finds, in the console and in `synod consume`. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace synod::kafka {

// A record must meet all conditions that are set. They compare bytes, and a null key or value meets none.
struct RecordFilter {
  std::optional<std::string> key, value;  // a part of it
  std::optional<std::string> header;      // NAME, or NAME=TEXT for a part of that header's value
  bool exact = false;                     // the whole instead of a part

  bool empty() const { return !key && !value && !header; }
};

// The numbers of a record's fields. Each header has two: its name, then its value.
inline constexpr size_t kKeyField = 0, kValueField = 1;
constexpr size_t HeaderNameField(size_t header) { return 2 + 2 * header; }
constexpr size_t HeaderValueField(size_t header) { return HeaderNameField(header) + 1; }

// Is given the fields of one record after another in pieces, so that it never holds a large one.
class RecordMatcher {
 public:
  explicit RecordMatcher(RecordFilter filter);

  // The next piece of a field of `size` bytes. Fields come in order; an empty one has an empty piece, a null one none.
  void Add(size_t field, int64_t size, std::string_view piece);
  // Whether the record matches. The next call of Add begins another.
  bool Finish();

 private:
  // Whether `wanted` ends in this piece of the current field.
  bool Finds(const std::string& wanted, bool whole, int64_t size, std::string_view piece);

  RecordFilter filter_;  // `header` is only the name
  std::optional<std::string> header_value_;

  std::optional<size_t> field_;
  std::string tail_;                    // of the field's earlier pieces; shorter than the text that is wanted
  std::optional<size_t> named_header_;  // the name field that has matched last
  bool key_found_ = false, value_found_ = false, header_found_ = false;
};

}  // namespace synod::kafka
