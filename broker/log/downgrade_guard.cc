#include "broker/log/downgrade_guard.h"

#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "broker/log/log_files.h"
#include "broker/log/read_error.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

std::string WithReplayGuard(std::string_view properties, bool guarded) {
  const std::string line = absl::StrCat("broker.id=", kReplayNotice);
  std::string text = absl::StrReplaceAll(Sv(properties), {{line + "\n", ""}, {line, ""}});
  if (guarded) absl::StrAppend(&text, text.ends_with('\n') ? "" : "\n", line, "\n");
  return text;
}

absl::Status SetReplayGuard(storage::FileSystem* file_system, const std::string& log_dir, bool guarded) {
  const absl::StatusOr<std::string> text = ReadOrFail(file_system, log_dir + kMetaProperties);
  if (absl::IsNotFound(text.status())) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(text.status());
  if (absl::StrContains(*text, kReplayNotice) == guarded) return absl::OkStatus();
  return ReplaceFile(file_system, log_dir + kMetaProperties, WithReplayGuard(*text, guarded), /*durable=*/false);
}

std::string WithDowngradeGuard(std::string_view properties) {
  std::string text = absl::StrReplaceAll(WithReplayGuard(properties, false), {{"broker.id", kGuardedBrokerIdKey}});
  absl::StrAppend(&text, text.ends_with('\n') ? "" : "\n", "broker.id=", kDowngradeNotice, "\n");
  return WithReplayGuard(text, absl::StrContains(Sv(properties), kReplayNotice));
}

absl::Status DowngradeGuard::Raise(storage::FileSystem* file_system, const std::string& partition_directory) {
  const std::string directory = storage::DirectoryOf(partition_directory);
  if (directory == guarded_) return absl::OkStatus();
  const std::string path = directory + kMetaProperties;
  absl::StatusOr<std::unique_ptr<storage::File>> file = file_system->Open(path, storage::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(file.status());
  SYNOD_ASSIGN_OR_RETURN(const std::string text, ReadOrFail(file->get()));
  file->reset();
  if (!absl::StrContains(text, kDowngradeNotice)) {
    SYNOD_RETURN_IF_ERROR(ReplaceFile(file_system, path, WithDowngradeGuard(text), /*durable=*/false));
    SLOG_INFO(
        "{}: releases before 0.3 cannot start on this directory any more, because the broker stores transactions or "
        "uses several directories",
        directory);
  }
  // Also if it was guarded already: an earlier process may have exited before this sync.
  SYNOD_RETURN_IF_ERROR(file_system->SyncDirectory(directory));
  guarded_ = directory;
  return absl::OkStatus();
}

}  // namespace synod::broker::log
