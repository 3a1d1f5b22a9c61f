#include "coordinator/server/admin_token.h"

#include <sys/stat.h>

#include <cerrno>
#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/access/policy.h"
#include "coordinator/access/schemes.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/base/system_random.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::server {
namespace {

// Under a temporary name first: a crash must not leave a truncated, guessable token.
absl::Status CreateAdminToken(const std::string& path) {
  const std::string text = absl::StrCat("synod-admin:", absl::Hex(SystemRandom(), absl::kZeroPad16),
                                        absl::Hex(SystemRandom(), absl::kZeroPad16), "\n");
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const auto created, backup::PrivateFile::Create(&fs, path));
  SYNOD_RETURN_IF_ERROR(created->file()->WriteAt(0, text));
  return created->Commit();
}

}  // namespace

absl::StatusOr<std::string> LoadAdminToken(const std::string& data_dir) {
  const std::string path = absl::StrCat(data_dir, "/", access::kAdminTokenFile);
  struct stat info = {};
  if (stat(path.c_str(), &info) != 0) SYNOD_RETURN_IF_ERROR(CreateAdminToken(path));
  // Group access is allowed: Kubernetes' fsGroup adds it to every file of a volume.
  if ((info.st_mode & (S_IROTH | S_IWOTH)) != 0) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " is open to every user of this machine; delete it and restart to get a new token"));
  }
  const absl::StatusOr<std::string> line = ReadCredentialFile(path);
  if (line.ok()) return access::DigestId(*line);
  if (absl::IsNotFound(line.status())) return absl::UnavailableError(absl::StrCat(path, ": ", line.status().message()));
  return absl::FailedPreconditionError(
      absl::StrCat(path, " must contain one line, USER:PASSWORD; delete it and restart to get a new token"));
}

}  // namespace synod::server
