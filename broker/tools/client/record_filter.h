// Which records a search finds, in the console and in `synod consume`. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace synod::kafka {

// A record must meet all conditions that are set. They compare bytes, and a null key or value meets none. In a key or
// value that begins like JSON, with `{`, `[` or `"`, they also compare the text for which its escapes stand.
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
  struct Wanted {
    explicit Wanted(std::string text);

    std::string typed, unescaped;
  };
  // What is kept of the current field's earlier pieces.
  struct Scan {
    int64_t bytes = 0;
    std::optional<bool> is_json;  // nullopt: only white space so far
    std::string escaped;          // an escape that may continue in the next piece
    // For the three comparisons; at most one byte longer than the text that is wanted.
    std::string stored_tail, typed_tail, unescaped_tail;
    bool text_found = false;
  };

  // Whether the current field is known to match after this piece.
  bool Finds(const Wanted& wanted, std::string_view piece, bool last);

  bool exact_;
  std::optional<std::string> header_name_;
  std::optional<Wanted> key_, value_, header_value_;

  std::optional<size_t> field_;
  Scan scan_;
  std::optional<size_t> named_header_;  // the name field that has matched last
  bool key_found_ = false, value_found_ = false, header_found_ = false;
};

}  // namespace synod::kafka
