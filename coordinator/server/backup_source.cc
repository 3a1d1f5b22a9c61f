#include "coordinator/server/backup_source.h"

#include <utility>

#include "coordinator/base/system_random.h"
#include "coordinator/runtime/process/process_info.h"

namespace synod::server {
namespace {

// The cap of D7 on the log that is retained for archivers, in multiples of logRetainMb.
constexpr uint64_t kArchiveRetentionFactor = 16;

}  // namespace

BackupSource::BackupSource(const ServerConfig& config, Executor* loop, const Clock* clock, node::Node* node, Disk* disk,
                           std::function<bool()> disk_low) {
  backup::Source::Dependencies deps;
  deps.loop = loop;
  deps.worker = &worker_;
  deps.clock = clock;
  deps.snapshots = disk->snapshots.get();
  deps.log = disk->log.get();
  deps.server_version = process::kVersion;
  deps.first_id = SystemRandom();
  deps.state = [node, machine = disk->state_machine.get(), disk_low = std::move(disk_low)] {
    const node::NodeStatus status = node->Status();
    return backup::Source::ServerState{.ensemble = status.ensemble,
                                       .lineage = status.lineage.IdOr(status.ensemble),
                                       .applied = machine->applied_index(),
                                       .zxid = machine->last_zxid(),
                                       .znodes = machine->tree().node_count(),
                                       .disk_low = disk_low() || node->SnapshotLacksRoom(),
                                       .unloaded = !machine->loaded()};
  };
  deps.read_barrier = [node](absl::AnyInvocable<void(bool)> done) { node->ReadBarrier(std::move(done)); };
  deps.take_snapshot = [node](absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) {
    node->TakeSnapshot(std::move(done));
  };
  deps.retain_log = [log = disk->log.get(), cap = kArchiveRetentionFactor * config.log_retain_bytes](
                        std::optional<LogIndex> from) { log->RetainForArchive(from, cap); };
  source_ = std::make_unique<backup::Source>(std::move(deps));
}

frontdoor::BackupMetrics BackupSource::Metrics() const {
  const backup::SourceMetrics& metrics = source_->metrics();
  return {.running = metrics.running,
          .completed = metrics.completed,
          .failed = metrics.failed,
          .last_success_ms = metrics.last_success_ms,
          .archivers = metrics.archivers,
          .archive_lag_entries = metrics.archive_lag_entries,
          .archived_ms = metrics.archived_ms};
}

}  // namespace synod::server
