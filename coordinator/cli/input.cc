#include "coordinator/cli/input.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <iostream>
#include <string_view>
#include <system_error>

#include "coordinator/base/text_file.h"

namespace synod::cli {
namespace {

// std::cin reads through C's stdin, and reports a failed read as the end of the input.
absl::Status ReadStatus(const std::istream& in) {
  if (!in.bad() && !(&in == &std::cin && std::ferror(stdin) != 0)) return absl::OkStatus();
  return absl::DataLossError("cannot be read: " + std::generic_category().message(errno));
}

}  // namespace

absl::StatusOr<std::string> ReadToEnd(std::istream& in) {
  std::string text;
  std::array<char, 1 << 14> buffer{};
  while (in.good()) {
    in.read(buffer.data(), buffer.size());
    text.append(buffer.data(), static_cast<size_t>(in.gcount()));
  }
  if (absl::Status status = ReadStatus(in); !status.ok()) return status;
  return text;
}

void ResumeInput(std::istream& in) {
  in.clear();
  if (&in == &std::cin) std::clearerr(stdin);
}

bool InputLines::Next(std::string* line) {
  if (!status_.ok()) return false;
  const bool found = static_cast<bool>(std::getline(in_, *line));
  if (!in_.good()) status_ = ReadStatus(in_);
  if (!found || !status_.ok()) return false;
  if (mode_ == Mode::kRaw) return true;
  if (first_) {
    first_ = false;
    const absl::StatusOr<std::string_view> text = SkipByteOrderMark(*line);
    status_ = text.status();
    if (!text.ok()) return false;
    line->erase(0, line->size() - text->size());
    if (line->empty() && in_.eof()) return false;  // an empty file
  }
  if (mode_ == Mode::kText && !in_.eof() && line->ends_with('\r')) line->pop_back();
  return true;
}

}  // namespace synod::cli
