#include "broker/log/start_mark.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_directory.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

std::string StartMark::Name() const {
  return absl::StrCat("start.", agreed.epoch.value(), ".", agreed.start.offset, ".", agreed.start.deleted, ".", erased);
}

std::optional<StartMark> StartMark::FromName(std::string_view name) {
  if (!name.starts_with("start.")) return std::nullopt;
  const std::vector<absl::string_view> fields = absl::StrSplit(Sv(name), '.');
  StartMark mark;
  AgreedStart& start = mark.agreed.start;
  int32_t epoch = 0;
  if (fields.size() != 5 || !absl::SimpleAtoi(fields[1], &epoch) || !absl::SimpleAtoi(fields[2], &start.offset) ||
      !absl::SimpleAtoi(fields[3], &start.deleted) || !absl::SimpleAtoi(fields[4], &mark.erased)) {
    return std::nullopt;
  }
  mark.agreed.epoch = LeaderEpoch(epoch);
  const bool in_range = epoch >= -1 && 0 <= start.deleted && start.deleted <= start.offset && mark.erased >= 0;
  return in_range && mark.Name() == name ? std::optional(mark) : std::nullopt;
}

absl::StatusOr<StartMark> LoadStartMark(storage::FileSystem* files, const std::string& path,
                                        const std::vector<std::string>& names) {
  StartMark latest;
  for (const std::string& name : names) {
    StartMark other = StartMark::FromName(name).value_or(StartMark());
    if (latest.agreed.IsOlderThan(other.agreed) || (latest.agreed == other.agreed && latest.erased < other.erased))
      std::swap(latest, other);
    if (other != StartMark()) SYNOD_RETURN_IF_ERROR(files->Remove(absl::StrCat(path, "/", other.Name())));
  }
  return latest;
}

absl::Status StartMarkFile::Store(const StartMark& mark) {
  if (mark == mark_) return absl::OkStatus();
  const std::string path = directory_.PathOf(mark.Name());
  storage::FileSystem* const files = directory_.file_system();
  absl::Status status = absl::NotFoundError("");
  if (mark_ != StartMark()) status = files->Rename(directory_.PathOf(mark_.Name()), path);
  if (absl::IsNotFound(status)) status = WriteFile(files, path, "");
  SYNOD_RETURN_IF_ERROR(status);
  directory_.MarkNamesUnsynced();
  mark_ = mark;
  return absl::OkStatus();
}

}  // namespace synod::broker::log
