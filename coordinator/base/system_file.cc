#include "coordinator/base/system_file.h"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/text_file.h"

namespace synod {

absl::StatusOr<std::string> ReadSmallFile(const std::string& path, size_t bytes_max) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::array<char, 4096> buffer{}; file && text.size() <= bytes_max;)
    text.append(buffer.data(), static_cast<size_t>(file.read(buffer.data(), buffer.size()).gcount()));
  if (text.size() > bytes_max)
    return absl::InvalidArgumentError(absl::StrCat("it is larger than ", bytes_max, " bytes"));
  if (file.eof()) return text;
  return absl::NotFoundError(std::generic_category().message(errno));
}

absl::StatusOr<std::string> ReadFirstLine(const std::string& path, bool alone) {
  const absl::StatusOr<std::string> bytes = ReadSmallFile(path);
  if (!bytes.ok()) return absl::NotFoundError(absl::StrCat("cannot open the file: ", bytes.status().message()));
  SYNOD_ASSIGN_OR_RETURN(std::string_view text, SkipByteOrderMark(*bytes));
  if (!alone) text = text.substr(0, text.find('\n'));
  text = text.substr(0, text.find_last_not_of("\r\n") + 1);
  if (!alone || text.find_first_of(std::string_view("\r\n\0", 3)) == std::string_view::npos) return std::string(text);
  return absl::InvalidArgumentError("the file must contain one line of text");
}

absl::StatusOr<std::string> ReadCredentialFile(const std::string& path, bool alone) {
  SYNOD_ASSIGN_OR_RETURN(std::string line, ReadFirstLine(path, alone));
  if (line.starts_with("digest:") && line.find(':') != line.rfind(':')) line.erase(0, line.find(':') + 1);
  if (const size_t colon = line.find(':'); colon > 0 && colon != std::string::npos && colon + 1 < line.size())
    return line;
  return absl::InvalidArgumentError("the file must contain one line, USER:PASSWORD");
}

}  // namespace synod
