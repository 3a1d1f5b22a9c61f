// The server's side of backups and of the log archive (K1, K2).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/raft/interfaces/log_storage.h"
#include "coordinator/server/backup/archive_segment.h"
#include "coordinator/server/backup/header.h"

namespace synod::backup {

// Written on the loop, read on any thread.
struct SourceMetrics {
  std::atomic<uint64_t> running = 0;
  std::atomic<uint64_t> completed = 0;
  std::atomic<uint64_t> failed = 0;
  std::atomic<int64_t> last_success_ms = 0;
  std::atomic<uint64_t> archivers = 0;
  std::atomic<uint64_t> archive_lag_entries = 0;
  std::atomic<int64_t> archived_ms = 0;
};

// Loop only. The methods, their errors and the fields are those of proto/synod/v1/backup.proto. Whatever a client pins
// has a lease, and every callback is called exactly once.
class Source {
 public:
  struct ServerState {
    EnsembleId ensemble;  // 0: none yet
    EnsembleId lineage;
    LogIndex applied;
    Zxid zxid;
    uint64_t znodes = 0;
    bool disk_low = false;
    bool unloaded = false;  // D9
  };
  struct Dependencies {
    Executor* loop = nullptr;
    Executor* worker = nullptr;  // reads chunks; must run until all calls are answered
    const Clock* clock = nullptr;
    interfaces::SnapshotStore* snapshots = nullptr;
    interfaces::LogStorage* log = nullptr;
    std::string server_version;
    uint64_t first_id = 0;  // random, so that an id from before a restart is not found
    std::function<ServerState()> state;
    // As node::Node::ReadBarrier and TakeSnapshot.
    std::function<void(absl::AnyInvocable<void(bool)>)> read_barrier;
    std::function<void(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)>)> take_snapshot;
    // The first entry that an archiver still needs.
    std::function<void(std::optional<LogIndex>)> retain_log;
  };

  struct BeginRequest {
    bool local = false;
    absl::Duration lease;
    EnsembleId ensemble;
    uint64_t archiver = 0;
    LogIndex retain_from;
    bool uncounted = false;
  };
  struct FinishRequest {
    uint64_t id = 0;
    bool verified = false;
    bool pending = false;
    int64_t cut_ms = 0;
  };
  struct LogRequest {
    uint64_t archiver = 0;
    LogPosition position;
    bool confirm = false;
  };
  struct LogReply {
    std::vector<consensus::Entry> entries;
    bool more = false;
    int64_t confirmed_ms = 0;
  };
  struct Cut {
    uint64_t id = 0;
    Header header;
  };
  template <typename T>
  using Callback = absl::AnyInvocable<void(absl::StatusOr<T>)>;

  explicit Source(Dependencies dependencies);

  void Begin(const BeginRequest& request, Callback<Cut> done);
  // `done` may run on the worker.
  void ReadChunk(uint64_t id, uint64_t number, Callback<interfaces::SnapshotChunk> done);
  absl::Status Finish(const FinishRequest& request);
  void ReadLog(const LogRequest& request, Callback<LogReply> done);
  // Fails the calls that wait, and all later ones.
  void Stop();

  const SourceMetrics& metrics() const { return metrics_; }

 private:
  struct Backup {
    BeginRequest request;
    absl::Duration expires;
    Callback<Cut> begun;  // until the cut is taken
    Header header;
    std::shared_ptr<interfaces::SnapshotReader> reader;
    uint64_t next_chunk = 0;
    bool sent = false;  // the client is verifying it, and nothing is pinned
  };
  struct Archiver {
    LogIndex next;
    absl::Duration expires;
  };

  absl::Status CheckEnsemble(EnsembleId wanted) const;
  // Calls `done` with whether a quorum answered in time.
  void Confirm(absl::AnyInvocable<void(bool)> done);
  void OnConfirmed(uint64_t id, bool confirmed);
  void TakeCut(uint64_t id);
  void OnCut(uint64_t id, const absl::Status& written, LogIndex index);
  void OnLastChunk(uint64_t id);
  void CountSuccess(int64_t cut_ms);
  void Fail(uint64_t id, const absl::Status& why);
  void Unpin(Backup* backup);
  size_t Running() const;

  absl::StatusOr<LogReply> ReadCommitted(const LogRequest& request, std::optional<int64_t> confirmed_ms);
  absl::Status CheckContinues(const LogPosition& position);
  absl::Status Retain(uint64_t archiver, LogIndex next);
  void UpdateRetention();
  void Tick();

  const Dependencies deps_;
  uint64_t next_id_;
  std::map<uint64_t, Backup> backups_;
  std::map<uint64_t, Archiver> archivers_;
  std::map<uint64_t, absl::AnyInvocable<void(bool)>> confirmations_;
  bool starting_snapshot_ = false;
  bool stopped_ = false;
  SourceMetrics metrics_;
  TaskScope scope_;
};

}  // namespace synod::backup
