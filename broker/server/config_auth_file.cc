#include "broker/server/config_auth_file.h"

#include <sys/stat.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/base/system_file.h"

namespace synod::broker::server {

absl::Status LoadAuthFile(BrokerConfig* config) {
  const std::string& path = config->ensemble_auth_file;
  if (path.empty()) return absl::OkStatus();
  const std::string where = absl::StrCat("synod.zookeeper.auth.file=", path, ": ");
  // A new password that was appended must not be ignored.
  const absl::StatusOr<std::string> digest = ReadCredentialFile(path, /*alone=*/true);
  if (!digest.ok()) return {digest.status().code(), absl::StrCat(where, digest.status().message())};
  config->ensemble_digest = Secret(*digest);
  struct stat info = {};
  if (stat(path.c_str(), &info) == 0 && (info.st_mode & S_IROTH) != 0)
    config->warnings.push_back(
        absl::StrCat(where, "every user of this machine can read the file: run chmod o-r on it"));
  return absl::OkStatus();
}

}  // namespace synod::broker::server
