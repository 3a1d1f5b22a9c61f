#include "coordinator/raft/storage/rocksdb_records.h"

#include <rocksdb/perf_level.h>

#include <optional>
#include <thread>
#include <utility>

#include "coordinator/base/bytes.h"
#include "coordinator/raft/storage/key_format.h"
#include "coordinator/raft/storage/rocksdb_database.h"
#include "coordinator/raft/storage/rocksdb_feed.h"

namespace synod::storage {
namespace {

constexpr size_t kLoadAheadBytes = 8 << 20;

const rocksdb::Slice& UpperBound() {
  static const rocksdb::Slice bound(kRecordsEnd.data(), kRecordsEnd.size());
  return bound;
}

void AppendBlob(std::string_view bytes, std::string* out) {
  size_t length = bytes.size();
  for (; length >= 0x80; length >>= 7) out->push_back(static_cast<char>(length | 0x80));
  out->push_back(static_cast<char>(length));
  out->append(bytes);
}

}  // namespace

rocksdb::ReadOptions ScanOptions() {
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  options.fill_cache = false;  // read once: it would only push out what the cache is for
  options.iterate_upper_bound = &UpperBound();
  options.total_order_seek = true;
  return options;
}

void AppendRecord(std::string_view key, std::string_view value, std::string* out) {
  AppendBlob(key, out);
  AppendBlob(value, out);
}

RecordScanner::RecordScanner(rocksdb::DB* db, const rocksdb::Snapshot* snapshot, std::string_view from) {
  rocksdb::ReadOptions options = ScanOptions();
  options.snapshot = snapshot;
  options.readahead_size = 512 << 10;                   // for each of the overlapping files
  options.background_purge_on_iterator_cleanup = true;  // a reader may be dropped on the loop
  it_.reset(db->NewIterator(options));
  it_->Seek(ToSlice(from));
}

absl::Status RecordScanner::Read(size_t bytes, std::string_view end, std::string* out) {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);  // of this thread: nobody reads these counters
  for (; out->size() < bytes && it_->Valid(); it_->Next()) {
    const std::string_view key = ToView(it_->key());
    if (!end.empty() && key >= end) break;
    AppendRecord(UserKey(key), ToView(it_->value()), out);
  }
  return FromRocksRead(it_->status(), "snapshot read");
}

std::string_view RecordScanner::next_key() const { return it_->Valid() ? ToView(it_->key()) : std::string_view(); }

absl::Status DeliverRecords(rocksdb::DB* db, interfaces::RecordSink* sink) {
  RecordFeed feed(kLoadAheadBytes);
  absl::Status read;
  std::thread reader([db, &feed, &read] {
    RecordScanner scanner(db, nullptr, kRecordsBegin);
    for (bool more = true; more;) {
      std::string batch = RecordFeed::NewBatch();
      read = scanner.Read(RecordFeed::kBatchBytes, {}, &batch);
      more = feed.Put(std::move(batch)) && read.ok() && !scanner.next_key().empty();
    }
    feed.End();
  });
  absl::Status status = absl::OkStatus();
  while (std::optional<std::string> batch = feed.Take()) {
    for (ByteReader in(*batch); status.ok() && in.remaining() > 0;) {
      const std::string_view key = in.Blob();
      status = sink->Add(key, in.Blob());
    }
    if (!status.ok()) feed.Stop();
  }
  reader.join();
  return status.ok() ? read : status;
}

}  // namespace synod::storage
