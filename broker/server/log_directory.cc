#include "broker/server/log_directory.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/log/downgrade_guard.h"
#include "broker/log/log_files.h"
#include "broker/replication/quarantine.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/process/properties.h"
#include "coordinator/runtime/program/config_file.h"

namespace synod::broker::server {
namespace {

constexpr char kLock[] = "/.lock";

}  // namespace

absl::StatusOr<std::unique_ptr<LogDirectory>> LogDirectory::Open(storage::FileSystem* files, std::string path,
                                                                 BrokerId broker, std::string fresh_id) {
  auto directory = std::unique_ptr<LogDirectory>(new LogDirectory(files, std::move(path)));
  const std::string& at = directory->path_;
  SYNOD_RETURN_IF_ERROR(files->CreateDirectories(at));
  absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = files->Lock(at + kLock);
  if (absl::IsFailedPrecondition(lock.status()))
    return absl::FailedPreconditionError(
        absl::StrCat(at, ": another broker is using this log directory; stop it or change log.dirs"));
  SYNOD_RETURN_IF_ERROR(lock.status());
  directory->lock_ = *std::move(lock);
  SYNOD_RETURN_IF_ERROR(directory->Read());
  DirectoryIdentity& identity = directory->identity_;
  if (broker != kNoBroker && identity.broker != kNoBroker && identity.broker != broker) {
    return absl::FailedPreconditionError(absl::StrCat(at, " belongs to broker ", identity.broker.value(),
                                                      ", but broker.id is ", broker.value(),
                                                      ": check log.dirs and broker.id"));
  }
  if (identity.directory_id.empty()) identity.directory_id = std::move(fresh_id);
  return directory;
}

absl::Status LogDirectory::Read() {
  const std::string path = path_ + log::kMetaProperties;
  if (!files_->Exists(path)) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, files_->Open(path, storage::OpenMode::kRead));
  SYNOD_ASSIGN_OR_RETURN(std::string text, storage::ReadWhole(file.get()));
  absl::StatusOr<std::vector<process::Property>> properties = process::ParseProperties(text);
  if (!properties.ok()) return absl::DataLossError(absl::StrCat(path, ": ", properties.status().message()));
  for (const process::Property& property : *properties) {
    int32_t id = -1;
    if (property.key == "cluster.id") identity_.cluster_id = property.value;
    if (property.key == "directory.id") identity_.directory_id = property.value;
    if (property.key != "broker.id" && property.key != log::kGuardedBrokerIdKey) continue;
    if (property.value == log::kDowngradeNotice) {
      guarded_ = true;
      continue;
    }
    if (!absl::SimpleAtoi(property.value, &id) || id < 0)
      return absl::DataLossError(
          absl::StrCat(path, ": ", runtime::InvalidProperty(property, "must be a non-negative integer").message()));
    identity_.broker = BrokerId(id);
  }
  saved_ = identity_;
  return absl::OkStatus();
}

absl::Status LogDirectory::Save(BrokerId broker, std::string cluster_id) {
  identity_.broker = broker;
  identity_.cluster_id = std::move(cluster_id);
  if (identity_ == saved_) return absl::OkStatus();
  if (saved_.broker == kNoBroker) SYNOD_RETURN_IF_ERROR(replication::QuarantineAllReplicas(files_, path_));
  const std::string text = absl::StrCat("version=0\nbroker.id=", broker.value(), "\ncluster.id=", identity_.cluster_id,
                                        "\ndirectory.id=", identity_.directory_id, "\n");
  SYNOD_RETURN_IF_ERROR(
      log::ReplaceFile(files_, path_ + log::kMetaProperties, guarded_ ? log::WithDowngradeGuard(text) : text, true));
  saved_ = identity_;
  return absl::OkStatus();
}

}  // namespace synod::broker::server
