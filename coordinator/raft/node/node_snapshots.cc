// The node's part in taking, sending and installing snapshots (D7, D9).
#include <algorithm>
#include <memory>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/raft/node/history_check.h"
#include "coordinator/raft/node/node.h"

namespace synod::node {

void Node::TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) {
  if (!core_ || fatal_) return done(absl::UnavailableError("this server has not joined an ensemble yet"));
  if (!deps_.state_machine->loaded())
    return done(absl::UnavailableError("this server is catching up from a snapshot; try again later"));
  if (scheduler_.running() || receiver_.finishing())
    return done(absl::UnavailableError("a snapshot is already being written; try again later"));
  if (SaveHistory(/*retry=*/false))
    return scheduler_.Start(core_->ConfigurationAt(deps_.state_machine->applied_index()), std::move(done));
  // The worker runs its tasks in order, so this one follows the save.
  auto again = scope_.Bind([this, done = std::move(done)]() mutable { TakeSnapshot(std::move(done)); });
  deps_.worker->Post([loop = deps_.loop, again = std::move(again)]() mutable { loop->Post(std::move(again)); });
}

void Node::SendSnapshot(ServerId peer) {
  const consensus::CoreStatus status = core_->Status();
  // A server that lost its disk is known under two identities (D10).
  for (const consensus::PeerProgress& progress : status.peers) {
    if (progress.identity.server != peer || !progress.needs_snapshot) continue;
    const LogIndex at_least = std::max(status.first - 1, progress.next);
    if (at_least <= scheduler_.durable_index()) {
      sender_.Begin(peer, at_least, true, Now());
    } else {
      // A record has rotted since it was applied (D6). Told of a failure, the core would send all before it again.
      scheduler_.RequireFor(peer, at_least);
    }
  }
}

void Node::OnSnapshotDurable() {
  SaveHistory(/*retry=*/true);
  TellDiskLow();
  for (ServerId peer : scheduler_.TakeWaitingPeers()) SendSnapshot(peer);
}

void Node::CompactLog(const interfaces::SnapshotMeta& snapshot) {
  // A follower that is faster than the writes misses less than the size of the state during a transfer.
  const uint64_t limit = config_.follower_log_bytes + deps_.state_machine->memory_bytes();
  const LogIndex keep_from = retention_.KeepFrom({.core = core_->Status(),
                                                  .connected = member_.ConnectedPeers(),
                                                  .transfers = sender_.Transfers(),
                                                  .snapshot = snapshot.index,
                                                  .limit_bytes = limit,
                                                  .disk_low = DiskLow()});
  absl::StatusOr<LogIndex> first = deps_.log->CompactTo({snapshot.term, snapshot.index}, keep_from);
  if (!Durable(first.status())) return;
  retention_.OnCompacted(*first, deps_.log->bytes_on_disk());
  if (first->value() > 1) core_->Compacted(*first - 1);
}

SnapshotReceiver::Dependencies::Go Node::PrepareInstall(LogIndex index) {
  using Go = SnapshotReceiver::Dependencies::Go;
  if (index <= deps_.state_machine->applied_index() || history_->Diverged(receiver_.sender())) return Go::kNever;
  if (scheduler_.running()) return Go::kNotNow;
  // The worker saves them before it makes the snapshot durable.
  history_->AdoptMarks(receiver_.sender(), index);
  SaveHistory(/*retry=*/true);
  return Go::kYes;
}

void Node::OnInstalled(const interfaces::SnapshotMeta& meta, std::unique_ptr<interfaces::StateLoader> state) {
  Drain();  // nothing of the log as it was may be left to write
  if (fatal_) return;
  bool keep_tail = core_->SnapshotInstalled({meta.index, meta.term, meta.configuration});
  if (!keep_tail && !Durable(deps_.log->ResetTo(meta.index, meta.term))) return;
  SLOG_INFO("installed the snapshot at index {} of term {}; {}", meta.index.value(), meta.term.value(),
            keep_tail ? "later log entries are kept" : "the log restarts after it");
  history_->OnSnapshotLoaded({meta.term, meta.index}, receiver_.sender());
  scheduler_.OnInstalled(meta.index);
  OnSnapshotDurable();
  deps_.state_machine->Install(std::move(state), meta);
  core_->SetStateUnloaded(false);
  OnDigestChange(digests_.OnSnapshotInstalled(meta.index, core_->configuration()));
  if (keep_tail) CompactLog(meta);
  repairs_.OnSnapshotInstalled();
  ApplyHeld();
  ScheduleDrain();
}

}  // namespace synod::node
