#include "broker/server/config_auth_file.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "coordinator/base/system_file.h"

namespace synod::broker::server {
namespace {

constexpr size_t kMaxAuthFileBytes = 4096;

// Spaces belong to the password: only the line ending is removed.
absl::StatusOr<std::string> ParseDigest(absl::string_view text) {
  if (absl::StartsWith(text, "\xff\xfe") || absl::StartsWith(text, "\xfe\xff") || absl::StrContains(text, '\0'))
    return absl::InvalidArgumentError("the file is UTF-16 or binary: save it as UTF-8");
  absl::ConsumePrefix(&text, "\xef\xbb\xbf");
  while (absl::EndsWith(text, "\n") || absl::EndsWith(text, "\r")) text.remove_suffix(1);
  if (std::count(text.begin(), text.end(), ':') > 1) absl::ConsumePrefix(&text, "digest:");
  const size_t colon = text.find(':');
  const bool has_both = colon != absl::string_view::npos && colon > 0 && colon + 1 < text.size();
  if (!has_both || text.find_first_of("\r\n") != absl::string_view::npos)
    return absl::InvalidArgumentError("the file must contain one line, USER:PASSWORD");
  return std::string(text);
}

}  // namespace

absl::Status LoadAuthFile(BrokerConfig* config) {
  const std::string& path = config->ensemble_auth_file;
  if (path.empty()) return absl::OkStatus();
  const std::string where = absl::StrCat("synod.zookeeper.auth.file=", path, ": ");
  const absl::StatusOr<std::string> text = ReadSmallFile(path, kMaxAuthFileBytes);
  if (!text.ok())
    return {text.status().code(), absl::StrCat(where, "the file cannot be read: ", text.status().message())};
  const absl::StatusOr<std::string> digest = ParseDigest(*text);
  if (!digest.ok()) return absl::InvalidArgumentError(absl::StrCat(where, digest.status().message()));
  config->ensemble_digest = Secret(*digest);
  struct stat info = {};
  if (stat(path.c_str(), &info) == 0 && (info.st_mode & S_IROTH) != 0)
    config->warnings.push_back(
        absl::StrCat(where, "every user of this machine can read the file: run chmod o-r on it"));
  return absl::OkStatus();
}

}  // namespace synod::broker::server
