// The audit log of a server process (A17).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/runtime/audit/record.h"

namespace synod::audit {

// The file's name in the data directory, unless the configuration names another.
inline constexpr char kDefaultFileName[] = "audit.log";

struct LogOptions {
  std::string path;
  std::string key;   // the configuration key of `path`, for messages
  std::string node;  // "server 1"
  // If the file shares a file system with one of these, only synced lines may use the last `keep_free_bytes`.
  std::vector<std::string> data_directories = {};
  uint64_t keep_free_bytes = 256 << 20;
  size_t queue_bytes = 16 << 20;
  absl::Duration sync_timeout = absl::Seconds(5);
};

struct Counters {
  uint64_t written = 0;
  uint64_t dropped = 0;
};

// Thread-safe. One thread writes, and may hang with the disk; a second one answers WriteSynced, and never does.
// Invariants: every record is written or counted as dropped; every `done` runs exactly once, and none after Close.
class Log final : public Sink {
 public:
  // FailedPrecondition: the file cannot be opened.
  static absl::StatusOr<std::unique_ptr<Log>> Open(LogOptions options);
  ~Log() override;
  Log(const Log&) = delete;

  void Write(Record record) override;
  void WriteSynced(Record record, absl::AnyInvocable<void(absl::Status)> done) override;

  void SetNode(std::string node);
  Counters counters() const;
  // Writes and syncs what is queued, but waits a second at most. Later records are ignored. By the owner; idempotent.
  void Close();

 private:
  class Queue;
  explicit Log(std::shared_ptr<Queue> queue);

  const std::shared_ptr<Queue> queue_;  // shared with the writer, which is left behind if it hangs
  std::thread writer_;
  std::thread responder_;
};

// WriteSynced for a thread that may block.
absl::Status WriteAndWait(Sink* sink, Record record);

}  // namespace synod::audit
