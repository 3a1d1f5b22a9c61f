#include "coordinator/server/roster_follower.h"

#include <filesystem>
#include <utility>

#include "absl/strings/str_replace.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::server {
namespace {

// Follows symbolic links and keeps the permissions. Blocks.
absl::Status ReplaceFile(const std::string& path, const std::string& text) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::canonical(path, error);
  if (error) return absl::UnavailableError(error.message());
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const auto staged, backup::PrivateFile::Create(&fs, target));
  SYNOD_RETURN_IF_ERROR(staged->file()->WriteAt(0, text));
  const std::filesystem::perms mode = std::filesystem::status(target, error).permissions();
  if (!error) std::filesystem::permissions(staged->temporary_path(), mode, error);
  return error ? absl::UnavailableError(error.message()) : staged->Commit();
}

}  // namespace

void RosterFollower::Start(const std::string& lines, bool changed_online) {
  started_ = true;
  if (changed_online) return OnRoster(lines);
  // Only so that the first change has something to be compared with.
  (void)file_.Update(roster::ParseRoster(lines).value_or(roster::Roster()));
}

void RosterFollower::OnRoster(const std::string& lines) {
  if (!started_ || std::exchange(lines_, lines) == lines) return;
  const absl::StatusOr<roster::Roster> committed = roster::ParseRoster(lines);
  if (!committed.ok() || !committed->contains(ServerNumber(config_.id))) return;
  if (config_.lineage == EnsembleId(0)) {
    SLOG_WARN_LIMITED(
        "the configuration file has no ensembleId: after a lost disk, its server.N lines could form a second "
        "ensemble; add the ensembleId that `synod ensemble status` shows");
  }
  if (config_.dynamic_file.empty()) {
    if (lines == roster::FormatRoster(config_.servers)) return;
    SLOG_WARN_LIMITED("the server.N lines of the configuration file differ from the membership; update them to: {}",
                      absl::StrReplaceAll(lines, {{"\n", " "}}));
  } else if (file_.Update(*committed)) {
    worker_.Post([path = config_.dynamic_file, text = file_.Text()] {
      const absl::Status written = ReplaceFile(path, text);
      if (written.ok()) {
        SLOG_INFO("wrote the new membership to {}", path);
      } else {
        SLOG_WARN("cannot rewrite the dynamicConfigFile {}: {}; update its server.N lines to: {}", path,
                  std::string(written.message()), absl::StrReplaceAll(text, {{"\n", " "}}));
      }
    });
  }
}

}  // namespace synod::server
