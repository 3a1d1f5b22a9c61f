#include "coordinator/raft/storage/rocksdb_record_writer.h"

#include <rocksdb/perf_level.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <optional>
#include <utility>

#include "absl/strings/str_format.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/key_format.h"
#include "coordinator/raft/storage/rocksdb_records.h"

namespace synod::storage {
namespace {

constexpr size_t kWriteBehindBytes = 16 << 20;  // lets the transfer go on while a file is synced
constexpr uint64_t kRangeBytes = 8 << 20;
constexpr size_t kVerifyThreads = 4;

}  // namespace

RecordWriter::RecordWriter(SortedFiles* files)
    : files_(files), ranges_{Range{.start = std::string(kRecordsBegin)}}, feed_(kWriteBehindBytes) {}

RecordWriter::~RecordWriter() {
  feed_.Stop();
  Join().IgnoreError();
}

absl::Status RecordWriter::Add(std::string_view key, std::string_view value) {
  if (ranges_.back().bytes >= kRangeBytes) ranges_.push_back({.start = RecordKey(key)});
  AppendRecord(key, value, &batch_);
  if (batch_.size() < RecordFeed::kBatchBytes) return absl::OkStatus();
  if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
  return feed_.Put(CloseBatch()) ? absl::OkStatus() : Join();
}

std::string RecordWriter::CloseBatch() {
  Range& range = ranges_.back();
  range.bytes += batch_.size();
  range.checksum = Crc32c(batch_, range.checksum);
  return std::exchange(batch_, RecordFeed::NewBatch());
}

absl::Status RecordWriter::WriteBatch(std::string_view batch) {
  std::string key(1, kRecordPrefix);
  for (ByteReader in(batch); in.remaining() > 0;) {
    key.erase(1).append(in.Blob());
    SYNOD_RETURN_IF_ERROR(files_->Put(key, in.Blob()));
  }
  return absl::OkStatus();
}

void RecordWriter::Run() {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  while (const std::optional<std::string> batch = feed_.Take()) {
    written_ = WriteBatch(*batch);
    if (!written_.ok()) feed_.Stop();
  }
}

absl::Status RecordWriter::Join() {
  if (thread_.joinable()) thread_.join();
  return written_;
}

absl::Status RecordWriter::Finish() {
  feed_.End();
  SYNOD_RETURN_IF_ERROR(Join());
  SYNOD_RETURN_IF_ERROR(WriteBatch(CloseBatch()));
  return files_->Finish();
}

absl::Status RecordWriter::VerifyRange(rocksdb::DB* db, size_t index) const {
  const Range& written = ranges_[index];
  const std::string_view end = index + 1 < ranges_.size() ? ranges_[index + 1].start : std::string_view();
  RecordScanner scanner(db, nullptr, written.start);
  uint64_t bytes = 0;
  uint32_t checksum = 0;
  std::string batch;
  do {
    batch.clear();
    SYNOD_RETURN_IF_ERROR(scanner.Read(RecordFeed::kBatchBytes, end, &batch));
    bytes += batch.size();
    checksum = Crc32c(batch, checksum);
  } while (!batch.empty());
  if (bytes == written.bytes && checksum == written.checksum) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrFormat("the received snapshot failed verification: wrote %d bytes of records with checksum %08x, but "
                      "read back %d with checksum %08x",
                      written.bytes, written.checksum, bytes, checksum));
}

absl::Status RecordWriter::Verify(rocksdb::DB* db) const {
  std::atomic<size_t> next = 0;
  const auto verify = [&]() -> absl::Status {
    for (size_t index = next++; index < ranges_.size(); index = next++) SYNOD_RETURN_IF_ERROR(VerifyRange(db, index));
    return absl::OkStatus();
  };
  std::vector<std::future<absl::Status>> others;
  while (others.size() + 1 < std::min(kVerifyThreads, ranges_.size())) {
    others.push_back(std::async(std::launch::async, verify));
  }
  absl::Status status = verify();
  for (std::future<absl::Status>& other : others) status.Update(other.get());
  return status;
}

}  // namespace synod::storage
