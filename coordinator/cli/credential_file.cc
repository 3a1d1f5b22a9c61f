#include "coordinator/cli/credential_file.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <string>

#include "coordinator/cli/input.h"

namespace synod::cli {

absl::StatusOr<client::Credential> ReadCredentialFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in.is_open()) return absl::ErrnoToStatus(errno, "cannot open the file");
  InputLines lines(in);
  std::string line;
  if (!lines.Next(&line) && !lines.status().ok()) return lines.status();
  if (line.starts_with("digest:") && std::count(line.begin(), line.end(), ':') > 1) line.erase(0, line.find(':') + 1);
  const size_t colon = line.find(':');
  if (colon == 0 || colon == std::string::npos || colon + 1 == line.size())
    return absl::InvalidArgumentError("the file must contain one line, USER:PASSWORD");
  return client::Credential{"digest", line};
}

}  // namespace synod::cli
