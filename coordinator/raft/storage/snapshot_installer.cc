#include "coordinator/raft/storage/snapshot_installer.h"

#include <utility>

#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/key_format.h"

namespace synod::storage {

RocksDbSnapshotInstaller::RocksDbSnapshotInstaller(RocksDbSnapshotStore* store, const DatabaseOptions& options,
                                                   const std::string& directory, uint64_t number, uint64_t batch,
                                                   const interfaces::SnapshotMeta& meta)
    : store_(store),
      options_(options),
      path_(directory + "/" + DatabaseName(number)),
      number_(number),
      meta_(meta),
      files_(options, directory, batch) {}

RocksDbSnapshotInstaller::~RocksDbSnapshotInstaller() {
  database_.reset();
  if (!keep_folder_) RemoveDatabase(options_.env(), path_);
}

absl::Status RocksDbSnapshotInstaller::Begin(StorageId storage) {
  return files_.Put(kMetaKey, EncodeMetaRecord(storage, meta_));
}

absl::Status RocksDbSnapshotInstaller::Add(std::string_view key, std::string_view value) {
  if (finished_ || broken_)
    return absl::FailedPreconditionError("the snapshot installation has already finished or failed");
  if (last_key_.has_value() && key <= *last_key_)
    return absl::InvalidArgumentError("the keys of the received snapshot are not in ascending order");
  last_key_ = key;
  absl::Status status = writer_.Add(key, value);
  broken_ = !status.ok();
  return status;
}

absl::Status RocksDbSnapshotInstaller::Finish() {
  if (finished_ || broken_)
    return absl::FailedPreconditionError("the snapshot installation has already finished or failed");
  finished_ = true;
  SYNOD_RETURN_IF_ERROR(Build());
  SYNOD_RETURN_IF_ERROR(writer_.Verify(database_->db()));
  absl::Status switched = store_->SwitchTo(number_, std::move(database_), meta_);
  // After any other error CURRENT may name the folder.
  keep_folder_ = !absl::IsAborted(switched);
  return switched;
}

absl::Status RocksDbSnapshotInstaller::Build() {
  SYNOD_RETURN_IF_ERROR(writer_.Finish());
  SYNOD_ASSIGN_OR_RETURN(database_, Database::Open(options_, path_, /*create=*/true));
  return database_->Ingest(files_.files(), Database::ReadBack::kLeftToCaller);
}

}  // namespace synod::storage
