#include "broker/tools/client/record_filter.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <utility>

namespace synod::kafka {
namespace {

constexpr size_t kUnicodeEscapeBytes = 6;  // a surrogate pair takes two

// The UTF-16 unit of the \uXXXX with which `text` begins.
std::optional<uint32_t> EscapedUnit(std::string_view text) {
  if (text.size() < kUnicodeEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  const std::string_view digits = text.substr(2, 4);
  uint32_t unit = 0;
  const char* const end = digits.data() + digits.size();
  return std::from_chars(digits.data(), end, unit, 16).ptr == end ? std::optional(unit) : std::nullopt;
}

void AppendCodePoint(uint32_t code, std::string* out) {
  constexpr uint32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  const int more = int{code >= 0x80} + int{code >= 0x800} + int{code >= 0x10000};
  out->push_back(static_cast<char>(kLeads[more] | code >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) out->push_back(static_cast<char>(0x80 | (code >> (6 * i) & 0x3f)));
}

// `text` begins with a backslash, which stays if it begins no escape of a character. Returns the bytes that it has
// read.
size_t AppendOneEscape(std::string_view text, std::string* out) {
  constexpr std::string_view kLetters = "\"\\/bfnrt", kMeanings = "\"\\/\b\f\n\r\t";
  if (const size_t letter = text.size() < 2 ? std::string_view::npos : kLetters.find(text[1]);
      letter != std::string_view::npos) {
    out->push_back(kMeanings[letter]);
    return 2;
  }
  const std::optional<uint32_t> unit = EscapedUnit(text);
  if (unit && (*unit < 0xd800 || *unit > 0xdfff)) {
    AppendCodePoint(*unit, out);
    return kUnicodeEscapeBytes;
  }
  if (unit && *unit < 0xdc00) {
    if (const auto low = EscapedUnit(text.substr(kUnicodeEscapeBytes)); low && *low >= 0xdc00 && *low <= 0xdfff) {
      AppendCodePoint(0x10000 + ((*unit - 0xd800) << 10) + (*low - 0xdc00), out);
      return 2 * kUnicodeEscapeBytes;
    }
  }
  out->push_back('\\');
  return 1;
}

// Removes what it returns from `escaped`. Unless that is the `last` of its text, an escape that may be cut off stays.
std::string TakeUnescaped(std::string* escaped, bool last) {
  std::string text;
  std::string_view rest = *escaped;
  while (true) {
    const std::string_view plain = rest.substr(0, rest.find('\\'));
    text.append(plain);
    rest.remove_prefix(plain.size());
    if (rest.empty() || (!last && rest.size() < 2 * kUnicodeEscapeBytes)) break;
    rest.remove_prefix(AppendOneEscape(rest, &text));
  }
  escaped->erase(0, escaped->size() - rest.size());
  return text;
}

// Whether `wanted` ends in this piece of a text. `tail` keeps what that takes of the earlier pieces.
bool EndsInPiece(const std::string& wanted, bool whole, std::string_view piece, bool last, std::string* tail) {
  if (whole) return tail->append(piece.substr(0, wanted.size() + 1 - tail->size())) == wanted && last;
  if (wanted.empty()) return true;
  // Unlike string_view::find, memmem takes linear time for any text.
  const auto contains = [&wanted](std::string_view text) {
    return text.size() >= wanted.size() && memmem(text.data(), text.size(), wanted.data(), wanted.size()) != nullptr;
  };
  if (last && tail->empty()) return contains(piece);
  const bool found = contains(tail->append(piece));
  tail->erase(0, tail->size() - std::min(tail->size(), wanted.size() - 1));
  return found;
}

}  // namespace

RecordMatcher::Wanted::Wanted(std::string text) : typed(text), unescaped(TakeUnescaped(&text, /*last=*/true)) {}

RecordMatcher::RecordMatcher(RecordFilter filter) : exact_(filter.exact), header_name_(std::move(filter.header)) {
  if (filter.key) key_.emplace(*std::move(filter.key));
  if (filter.value) value_.emplace(*std::move(filter.value));
  const size_t equals = header_name_ ? header_name_->find('=') : std::string::npos;
  if (equals == std::string::npos) return;
  header_value_.emplace(header_name_->substr(equals + 1));
  header_name_->resize(equals);
}

void RecordMatcher::Add(size_t field, int64_t size, std::string_view piece) {
  if (std::exchange(field_, field) != field) scan_ = {};
  scan_.bytes += std::ssize(piece);
  const bool last = scan_.bytes >= size;
  if (field == kKeyField) {
    key_found_ = key_found_ || (key_ && Finds(*key_, piece, last));
  } else if (field == kValueField) {
    value_found_ = value_found_ || (value_ && Finds(*value_, piece, last));
  } else if (field % 2 == 0) {
    if (header_name_ && EndsInPiece(*header_name_, /*whole=*/true, piece, last, &scan_.stored_tail))
      named_header_ = field;
    header_found_ = header_found_ || (named_header_ && !header_value_);
  } else if (named_header_ == field - 1 && header_value_) {
    header_found_ = header_found_ || Finds(*header_value_, piece, last);
  }
}

bool RecordMatcher::Finds(const Wanted& wanted, std::string_view piece, bool last) {
  if (EndsInPiece(wanted.typed, exact_, piece, last, &scan_.stored_tail)) return true;
  // White space and a byte-order mark are skipped. A zero byte begins a schema ID, which JSON may follow.
  constexpr std::string_view kBeforeJson = " \t\r\n\xef\xbb\xbf";
  if (const size_t first = scan_.is_json ? std::string_view::npos : piece.find_first_not_of(kBeforeJson);
      first != std::string_view::npos)
    scan_.is_json = piece[first] == '{' || piece[first] == '[' || piece[first] == '"' || piece[first] == '\0';
  if (!scan_.is_json.value_or(true)) return false;
  const bool typed_escapes = wanted.unescaped != wanted.typed;
  if (!typed_escapes && last && scan_.bytes == std::ssize(piece) && piece.find('\\') == std::string_view::npos)
    return false;
  constexpr size_t kStepBytes = 64 << 10;  // a large piece is not copied at once
  while (!piece.empty() && !scan_.text_found) {
    const std::string_view step = piece.substr(0, kStepBytes);
    piece.remove_prefix(step.size());
    const bool ends = last && piece.empty();
    const std::string text = TakeUnescaped(&scan_.escaped.append(step), ends);
    scan_.text_found = EndsInPiece(wanted.typed, exact_, text, ends, &scan_.typed_tail) ||
                       (typed_escapes && EndsInPiece(wanted.unescaped, exact_, text, ends, &scan_.unescaped_tail));
  }
  return scan_.text_found && scan_.is_json.has_value();
}

bool RecordMatcher::Finish() {
  const bool matches = (!key_ || key_found_) && (!value_ || value_found_) && (!header_name_ || header_found_);
  key_found_ = value_found_ = header_found_ = false;
  field_ = named_header_ = std::nullopt;
  return matches;
}

}  // namespace synod::kafka
