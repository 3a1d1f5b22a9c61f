// What partition logs take: appends with grouped syncs over 1, 10 and 100 partitions, and reads from the page cache.
//
//   partition_log_bench DIRECTORY [BATCH_BYTES]
//
// Every partition always has one batch that waits for its sync, as followers and producers with acks=all make it. "in
// turn" syncs the files one behind the other; "at once" uses SyncPool, as the broker does.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "broker/log/sync_queue.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/check.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/files/sync_pool.h"
#include "tests/support/test_executor.h"

namespace synod::broker::log {
namespace {

constexpr int64_t kNow = 1700000000000;
constexpr double kSeconds = 3;

double Now() { return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count(); }

std::vector<std::unique_ptr<PartitionLog>> OpenLogs(LogFiles* files, const std::string& directory, int n) {
  TopicId id;
  id.bytes.fill(1);
  std::vector<std::unique_ptr<PartitionLog>> logs;
  for (int i = 0; i < n; ++i) {
    const std::string path = absl::StrCat(directory, "/bench-", i);
    SYNOD_CHECK(RemoveLogDirectory(files->file_system(), path).ok());
    auto log = PartitionLog::Open(files, path, id, {}, false, kNow);
    SYNOD_CHECK(log.ok()) << log.status();
    logs.push_back(*std::move(log));
  }
  return logs;
}

void Append(const std::string& directory, const std::string& batch, int partitions) {
  storage::PosixFileSystem file_system;
  LogFiles files(&file_system);
  sim::TestExecutor loop;
  storage::SyncPool runner(&loop);
  SyncQueue queue(&runner, &files, &loop, [](absl::Status status) { SYNOD_CHECK(status.ok()) << status; });
  std::vector<std::unique_ptr<PartitionLog>> logs = OpenLogs(&files, directory, partitions);
  const double begun = Now();
  uint64_t batches = 0;
  int waiting = 0;
  std::function<void(PartitionLog*)> next = [&](PartitionLog* log) {
    --waiting;
    if (Now() - begun > kSeconds) return;
    ++waiting;
    SYNOD_CHECK(log->AppendAsLeader(batch, LeaderEpoch(1), kNow).ok());
    ++batches;
    queue.Sync(log, [&next, log] { next(log); });
  };
  for (const auto& log : logs) {
    ++waiting;
    next(log.get());
  }
  SYNOD_CHECK(loop.RunUntil([&] { return waiting == 0; }));
  const double took = Now() - begun;
  std::printf("append+sync %4d partitions %8.1f MB/s %9.0f batches/s %7.2f ms a round\n", partitions,
              static_cast<double>(batches * batch.size()) / took / 1e6, static_cast<double>(batches) / took,
              took / static_cast<double>(queue.rounds()) * 1e3);
}

void Read(const std::string& directory, const std::string& batch) {
  storage::PosixFileSystem file_system;
  LogFiles files(&file_system);
  const auto logs = OpenLogs(&files, directory, 1);
  PartitionLog* log = logs[0].get();
  double begun = Now();
  while (log->size_bytes() < 256 << 20) SYNOD_CHECK(log->AppendAsLeader(batch, LeaderEpoch(1), kNow).ok());
  std::printf("append without sync           %8.1f MB/s\n",
              static_cast<double>(log->size_bytes()) / (Now() - begun) / 1e6);
  for (size_t step : {16 << 10, 1 << 20}) {
    begun = Now();
    std::string out;
    for (int64_t offset = 0; offset < log->end_offset();) {
      out.clear();
      SYNOD_CHECK(log->Read(offset, INT64_MAX, step, true, &out).ok());
      const size_t batches = out.size() / batch.size();
      offset += static_cast<int64_t>(batches) * BatchHeader::Decode(batch).record_count;
    }
    std::printf("read %7zu bytes at a time   %8.1f MB/s\n", step,
                static_cast<double>(log->size_bytes()) / (Now() - begun) / 1e6);
  }
}

}  // namespace
}  // namespace synod::broker::log

int main(int argc, char** argv) {
  using namespace synod::broker;  // NOLINT(google-build-using-namespace)
  if (argc < 2) {
    std::fprintf(stderr, "partition_log_bench DIRECTORY [BATCH_BYTES]\n");
    return 2;
  }
  const size_t bytes = argc > 2 ? std::strtoul(argv[2], nullptr, 10) : 16384;
  BatchBuilder builder;
  while (builder.records().size() + kBatchHeaderBytes + 110 < bytes)
    builder.Add(std::nullopt, std::string(100, 'x'), log::kNow);
  const std::string batch = builder.Build();
  std::printf("batches of %zu bytes, %d records\n", batch.size(), builder.count());
  log::Read(argv[1], batch);
  for (int partitions : {1, 10, 100}) {
    log::Append(argv[1], batch, partitions);
  }
  return 0;
}
