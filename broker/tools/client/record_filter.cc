#include "broker/tools/client/record_filter.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace synod::kafka {

RecordMatcher::RecordMatcher(RecordFilter filter) : filter_(std::move(filter)) {
  const size_t equals = filter_.header ? filter_.header->find('=') : std::string::npos;
  if (equals == std::string::npos) return;
  header_value_ = filter_.header->substr(equals + 1);
  filter_.header->resize(equals);
}

void RecordMatcher::Add(size_t field, int64_t size, std::string_view piece) {
  if (std::exchange(field_, field) != field) tail_.clear();
  if (field == kKeyField) {
    key_found_ = key_found_ || (filter_.key && Finds(*filter_.key, filter_.exact, size, piece));
  } else if (field == kValueField) {
    value_found_ = value_found_ || (filter_.value && Finds(*filter_.value, filter_.exact, size, piece));
  } else if (field % 2 == 0) {
    if (filter_.header && Finds(*filter_.header, /*whole=*/true, size, piece)) named_header_ = field;
    header_found_ = header_found_ || (named_header_ && !header_value_);
  } else if (named_header_ == field - 1 && header_value_) {
    header_found_ = header_found_ || Finds(*header_value_, filter_.exact, size, piece);
  }
}

bool RecordMatcher::Finds(const std::string& wanted, bool whole, int64_t size, std::string_view piece) {
  if (whole ? size != std::ssize(wanted) : size < std::ssize(wanted)) return false;
  if (wanted.empty()) return true;
  // Unlike string_view::find, memmem takes linear time for any text.
  const auto contains = [&wanted](std::string_view text) {
    return memmem(text.data(), text.size(), wanted.data(), wanted.size()) != nullptr;
  };
  if (std::ssize(piece) == size) return contains(piece);
  const bool found = contains(tail_.append(piece));
  tail_.erase(0, tail_.size() - std::min(tail_.size(), wanted.size() - 1));
  return found;
}

bool RecordMatcher::Finish() {
  const bool matches =
      (!filter_.key || key_found_) && (!filter_.value || value_found_) && (!filter_.header || header_found_);
  key_found_ = value_found_ = header_found_ = false;
  field_ = named_header_ = std::nullopt;
  return matches;
}

}  // namespace synod::kafka
