#include "coordinator/raft/storage/rocksdb_read_only.h"

#include <cstdarg>
#include <memory>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/key_format.h"
#include "coordinator/raft/storage/rocksdb_database.h"
#include "coordinator/raft/storage/rocksdb_records.h"

namespace synod::storage {
namespace {

// Keeps RocksDB from writing its LOG file.
class SilentLogger final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

}  // namespace

absl::StatusOr<std::optional<interfaces::SnapshotMeta>> ReadSnapshotStore(const std::string& directory,
                                                                          StorageId storage,
                                                                          interfaces::RecordSink* sink) {
  const DatabaseOptions shared(rocksdb::Env::Default(), DatabaseBudget());
  std::string bytes;
  const rocksdb::Status read =
      rocksdb::ReadFileToString(shared.env(), directory + "/" + std::string(kCurrentName), &bytes);
  if (read.IsPathNotFound()) return absl::NotFoundError(absl::StrCat("there is no snapshot store in ", directory));
  SYNOD_RETURN_IF_ERROR(FromRocksRead(read, "snapshot CURRENT"));
  SYNOD_ASSIGN_OR_RETURN(const CurrentFile current, DecodeCurrent(bytes));
  if (current.identity.storage != storage)
    return absl::DataLossError(absl::StrCat("the snapshot in ", directory, " belongs to another data directory"));

  rocksdb::Options options = shared.options();
  options.info_log = std::make_shared<SilentLogger>();
  const std::string path = directory + "/" + DatabaseName(current.database);
  rocksdb::DB* opened = nullptr;
  SYNOD_RETURN_IF_ERROR(FromRocksRead(rocksdb::DB::OpenForReadOnly(options, path, &opened), path));
  const std::unique_ptr<rocksdb::DB> db(opened);

  std::optional<interfaces::SnapshotMeta> meta;
  const rocksdb::Status found = db->Get(ScanOptions(), ToSlice(kMetaKey), &bytes);
  if (!found.IsNotFound()) {
    SYNOD_RETURN_IF_ERROR(FromRocksRead(found, path));
    SYNOD_ASSIGN_OR_RETURN(meta, DecodeMetaRecord(storage, bytes));
  }
  if (current.floor && (!meta || meta->index < *current.floor))
    return absl::DataLossError(absl::StrCat(path, " had reached index ", current.floor->value(), " and has lost it"));
  if (meta) SYNOD_RETURN_IF_ERROR(DeliverRecords(db.get(), sink));
  return meta;
}

}  // namespace synod::storage
