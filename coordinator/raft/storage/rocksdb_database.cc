#include "coordinator/raft/storage/rocksdb_database.h"

#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <mutex>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/compaction_policy.h"
#include "coordinator/raft/storage/key_format.h"

namespace synod::storage {
namespace {

constexpr uint64_t kFileBytes = 64 << 20;

// A sync of the log waits for whatever is queued on the same disk, and a leader whose sync takes an election timeout
// hands over (L8). So table files are written back, and deleted, in small steps. Where the file system discards freed
// blocks at once, a deletion occupies the disk as a write does.
constexpr uint64_t kWritebackStepBytes = 1 << 20;
constexpr uint64_t kDeleteStepBytes = 4 << 20;
constexpr int64_t kDeleteBytesPerSecond = 256 << 20;

// RocksDB keeps errno only as text, and wraps some I/O errors in a Corruption.
bool Mentions(const rocksdb::Status& status, absl::string_view text) {
  return absl::StrContains(status.ToString(), text);
}
bool HasErrno(const rocksdb::Status& status, int error) {
  return Mentions(status, absl::StrCat(": ", std::generic_category().message(error)));
}
bool IsIoError(const rocksdb::Status& status) { return status.IsIOError() || Mentions(status, "IO error: "); }

bool IsShortage(const rocksdb::Status& status) {
  // We never ask for direct I/O. DB::Open says this when opening a file fails once and succeeds the second time.
  if (Mentions(status, "Direct I/O is not supported")) return true;
  return HasErrno(status, EMFILE) || HasErrno(status, ENFILE) || HasErrno(status, ENOMEM);
}

bool IsDamage(const rocksdb::Status& status) {
  if (IsShortage(status)) return false;
  if (!IsIoError(status)) {
    // The last two come from a manifest that is missing or names an impossible option.
    return status.IsCorruption() || status.IsNotFound() || status.IsInvalidArgument() || status.IsNotSupported();
  }
  const bool reading = Mentions(status, "While pread") || Mentions(status, "While reading");
  return HasErrno(status, ENOENT) || (reading && HasErrno(status, EIO));
}

// Completes the paced deletions of a database that is not open. RocksDB abandons them when it closes, and resumes them
// only in the background of an open that may itself need their space.
void RemoveTrash(rocksdb::Env* env, const std::string& path) {
  std::vector<std::string> children;
  if (!env->GetChildren(path, &children).ok()) return;
  for (const std::string& child : children) {
    if (child.ends_with(".trash")) env->DeleteFile(absl::StrCat(path, "/", child)).PermitUncheckedError();
  }
}

// RocksDB 7 by default undoes the calls of all other callers too. RocksDB 9 has no such option.
template <typename Db>
rocksdb::Status UndoDisableFileDeletions(Db* db) {
  if constexpr (requires { db->EnableFileDeletions(false); }) {
    return db->EnableFileDeletions(/*force=*/false);
  } else {
    return db->EnableFileDeletions();
  }
}

}  // namespace

// Remembers the first error that RocksDB reports outside the return value of a call. Any thread.
class BackgroundErrors final : public rocksdb::EventListener {
 public:
  struct Error {
    absl::Status status;
    bool in_compaction = false;
  };

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    const std::lock_guard lock(mutex_);
    if (!first_.status.ok()) return;
    first_ = {FromRocksRead(*status, "snapshot database"), reason == rocksdb::BackgroundErrorReason::kCompaction};
  }
  Error first() const {
    const std::lock_guard lock(mutex_);
    return first_;
  }

 private:
  mutable std::mutex mutex_;
  Error first_;
};

// The size of the current table files, as of the last ingest or compaction. Any thread.
class TableBytes final : public rocksdb::EventListener {
 public:
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo&) override {
    compacted_ = true;
    Update(db);
  }
  // Whether a compaction has completed since the last call.
  bool TakeCompacted() { return compacted_.exchange(false); }
  void Update(rocksdb::DB* db) {
    const std::lock_guard lock(update_mutex_);
    uint64_t bytes = 0;
    if (db->GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes)) bytes_ = bytes;
  }
  uint64_t get() const { return bytes_; }

 private:
  std::mutex update_mutex_;
  std::atomic<uint64_t> bytes_ = 0;
  std::atomic<bool> compacted_ = false;
};

absl::Status FromRocks(const rocksdb::Status& status, std::string_view what) {
  if (status.ok()) return absl::OkStatus();
  std::string message = absl::StrCat(Sv(what), ": ", status.ToString());
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(message);
  if (IsShortage(status)) return absl::AbortedError(message);
  if (status.IsCorruption() && !IsIoError(status)) return absl::DataLossError(message);
  return absl::UnavailableError(message);
}

absl::Status FromRocksRead(const rocksdb::Status& status, std::string_view what) {
  absl::Status error = FromRocks(status, what);
  if (!error.ok() && IsDamage(status)) return absl::DataLossError(error.message());
  return error;
}

DatabaseOptions::DatabaseOptions(rocksdb::Env* env, const DatabaseBudget& budget) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(budget.block_cache_bytes);
  table.block_size = 16 << 10;
  // Distributions build RocksDB without the CRC instruction, and its table-driven CRC-32C was a fifth of a scan.
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;
  // Index blocks live within the cache's budget too; there are no filters, because nothing but the meta is looked up by
  // key.
  table.cache_index_and_filter_blocks = true;

  rocksdb::Options& o = options_;
  o.env = env;
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  o.write_buffer_size = budget.write_buffer_bytes;
  o.db_write_buffer_size = budget.write_buffer_bytes;
  o.max_write_buffer_number = 2;
  o.paranoid_checks = true;
  o.force_consistency_checks = true;
  o.paranoid_file_checks = true;  // every compacted file is read back before its inputs go
  o.compression = rocksdb::kNoCompression;
  o.max_background_jobs = 2;
  o.max_subcompactions = 1;
  o.rate_limiter.reset(rocksdb::NewGenericRateLimiter(budget.compaction_bytes_per_second));
  o.level_compaction_dynamic_level_bytes = true;
  o.disable_auto_compactions = true;  // until AdjustCompaction
  o.bytes_per_sync = kWritebackStepBytes;
  o.strict_bytes_per_sync = true;
  o.advise_random_on_open = false;  // every read is part of a scan, which the kernel should read ahead of
  o.max_open_files = 256;
  o.skip_stats_update_on_db_open = true;
  o.stats_dump_period_sec = 0;
  o.stats_persist_period_sec = 0;
  o.keep_log_file_num = 2;
  o.max_log_file_size = 1 << 20;
  o.info_log_level = rocksdb::WARN_LEVEL;
  o.max_manifest_file_size = 1 << 20;
}

void RemoveDatabase(rocksdb::Env* env, const std::string& path) {
  std::vector<std::string> children;
  if (!env->GetChildren(path, &children).ok()) return;
  for (const std::string& child : children) {
    if (child != "." && child != "..") env->DeleteFile(path + "/" + child).PermitUncheckedError();
  }
  env->DeleteDir(path).PermitUncheckedError();
}

absl::StatusOr<std::shared_ptr<Database>> Database::Open(const DatabaseOptions& options, const std::string& path,
                                                         bool create) {
  if (!create) RemoveTrash(options.env(), path);
  rocksdb::Options o = options.options();
  o.create_if_missing = create;
  o.error_if_exists = create;
  std::shared_ptr<Database> database(new Database(options.env(), path));
  database->errors_ = std::make_shared<BackgroundErrors>();
  o.listeners.push_back(database->errors_);
  database->table_bytes_ = std::make_shared<TableBytes>();
  o.listeners.push_back(database->table_bytes_);
  o.sst_file_manager.reset(rocksdb::NewSstFileManager(
      o.env, /*info_log=*/nullptr, /*trash_dir=*/"", kDeleteBytesPerSecond, /*delete_existing_trash=*/false,
      /*status=*/nullptr, /*max_trash_db_ratio=*/std::numeric_limits<float>::max(), kDeleteStepBytes));
  rocksdb::DB* db = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(o, path, &db);
  if (!status.ok()) {
    const std::string what = absl::StrCat("snapshot database ", path);
    return create ? FromRocks(status, what) : FromRocksRead(status, what);
  }
  database->db_.reset(db);
  database->table_bytes_->Update(db);
  return database;
}

Database::~Database() {
  if (db_ != nullptr) db_->Close().PermitUncheckedError();
  db_.reset();
  if (obsolete_) {
    RemoveDatabase(env_, path_);
  } else {
    RemoveTrash(env_, path_);
  }
}

absl::Status Database::Ingest(const std::vector<std::string>& files, ReadBack read_back) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.failed_move_fall_back_to_copy = false;
  options.write_global_seqno = false;  // a synced file is never written again
  options.verify_checksums_before_ingest = read_back == ReadBack::kFirst;
  options.snapshot_consistency = true;  // pinned readers do not see it
  rocksdb::Status status = db_->IngestExternalFile(files, options);
  // RocksDB's own fallback misses EPERM, which is what link(2) returns on most file systems without hard links.
  if (status.IsNotSupported() || Mentions(status, "while link file")) {
    options.move_files = false;
    status = db_->IngestExternalFile(files, options);
  }
  table_bytes_->Update(db_.get());
  // An ingest pins the inputs of a compaction that ends meanwhile, and RocksDB would keep them until the next one,
  // which may be far off. Enabling deletions makes it look for obsolete files.
  if (status.ok() && table_bytes_->TakeCompacted() && db_->DisableFileDeletions().ok())
    UndoDisableFileDeletions(db_.get()).PermitUncheckedError();
  absl::Status error = FromRocks(status, "snapshot ingest");
  const BackgroundErrors::Error background = errors_->first();
  if (error.ok() || absl::IsAborted(error) || background.status.ok()) return error;
  // A database that a compaction has stopped refuses the files. Any other background error is a failed manifest write.
  if (background.in_compaction) return absl::AbortedError(error.message());
  return absl::UnavailableError(error.message());
}

absl::Status Database::AdjustCompaction(uint64_t live_bytes) {
  rocksdb::ColumnFamilyMetaData tables;
  db_->GetColumnFamilyMetaData(&tables);
  DatabaseUsage usage{.table_bytes = tables.size,
                      .level0_files = tables.levels.front().files.size(),
                      .level0_bytes = tables.levels.front().size,
                      .live_bytes = live_bytes};
  if (!env_->GetFreeSpace(path_, &usage.free_bytes).ok()) usage.free_bytes = 0;
  if (ShouldCompact(usage, compacting_) == compacting_) return absl::OkStatus();
  // The option takes effect even if the call fails, which it does when it cannot append to the manifest.
  compacting_ = !compacting_;
  return FromRocks(db_->SetOptions({{"disable_auto_compactions", compacting_ ? "false" : "true"}}),
                   "snapshot compaction");
}

absl::Status Database::background_error() const { return errors_->first().status; }

std::vector<std::string> Database::TableFiles() const {
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  std::vector<std::string> paths;
  paths.reserve(tables.size());
  for (const rocksdb::LiveFileMetaData& table : tables) paths.push_back(table.db_path + table.name);
  return paths;
}

absl::Status Database::VerifyTable(const std::string& path) const {
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  rocksdb::Status status = env_->NewRandomAccessFile(path, &file, rocksdb::EnvOptions());
  if (status.ok()) {
    file->InvalidateCache(0, 0).PermitUncheckedError();
    status = rocksdb::VerifySstFileChecksum(db_->GetOptions(), rocksdb::EnvOptions(), path);
    file->InvalidateCache(0, 0).PermitUncheckedError();
  }
  if (status.ok() || std::ranges::count(TableFiles(), path) == 0) return absl::OkStatus();
  return status.IsPathNotFound() ? absl::DataLossError(path + " is missing") : FromRocksRead(status, path);
}

absl::StatusOr<std::string> Database::Get(std::string_view key) {
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  std::string value;
  rocksdb::Status status = db_->Get(options, ToSlice(key), &value);
  if (status.IsNotFound()) return absl::NotFoundError("snapshot record");
  if (!status.ok()) return FromRocksRead(status, "snapshot read");
  return value;
}

uint64_t Database::bytes_on_disk() const { return table_bytes_->get(); }

SortedFiles::SortedFiles(const DatabaseOptions& options, std::string directory, uint64_t batch)
    : options_(options), directory_(std::move(directory)), batch_(batch) {}

SortedFiles::~SortedFiles() {
  writer_.reset();
  for (const std::string& file : files_) options_.env()->DeleteFile(file).PermitUncheckedError();
}

absl::Status SortedFiles::Prepare() {
  if (writer_ != nullptr && writer_->FileSize() < kFileBytes) return absl::OkStatus();
  if (writer_ != nullptr) SYNOD_RETURN_IF_ERROR(Finish());
  rocksdb::EnvOptions file_options;
  file_options.bytes_per_sync = kWritebackStepBytes;
  file_options.strict_bytes_per_sync = true;
  writer_ = std::make_unique<rocksdb::SstFileWriter>(file_options, options_.options());
  std::string path = directory_ + "/" + IngestName(batch_, files_.size());
  files_.push_back(path);
  return FromRocks(writer_->Open(path), "snapshot file");
}

absl::Status SortedFiles::Put(std::string_view key, std::string_view value) {
  SYNOD_RETURN_IF_ERROR(Prepare());
  return FromRocks(writer_->Put(ToSlice(key), ToSlice(value)), "snapshot file");
}

absl::Status SortedFiles::Delete(std::string_view key) {
  SYNOD_RETURN_IF_ERROR(Prepare());
  return FromRocks(writer_->Delete(ToSlice(key)), "snapshot file");
}

absl::Status SortedFiles::Finish() {
  SYNOD_CHECK(writer_ != nullptr);
  absl::Status status = FromRocks(writer_->Finish(), "snapshot file");
  writer_.reset();
  return status;
}

}  // namespace synod::storage
