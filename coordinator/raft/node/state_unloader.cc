#include "coordinator/raft/node/state_unloader.h"

#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"

namespace synod::node {
namespace {

// How long after the last transfer a reload begins. While a snapshot is expected, the reloaded state would only be
// unloaded again.
constexpr absl::Duration kReloadDelay = absl::Seconds(1);
constexpr absl::Duration kReloadDelayExpectingSnapshot = absl::Seconds(30);
// Between tasks, the worker serves others and the reload can be cancelled.
constexpr int kReloadChunksPerTask = 16;

}  // namespace

void StateUnloader::OnOffer(consensus::Core& core, const consensus::Identity& from,
                            const interfaces::SnapshotOffer& offer, absl::Duration now) {
  // A snapshot holds committed commands only, so any peer's will do (D6).
  const bool useful = offer.meta.index > deps_.state_machine->applied_index();
  if (!useful) return deps_.receiver->OnOffer(from, offer, false, now);
  // Such a server cannot win an election, so its state serves only stale reads.
  const bool behind = core.Status().vote_end < consensus::LogEnd{offer.meta.term, offer.meta.index};
  const bool loaded = deps_.state_machine->loaded();
  // It has caught up from a log and may have to lead. Transfers that keep failing must not delay its reload.
  if (!loaded && !behind) {
    offered_ = {};  // a new leader may offer an older snapshot, and send nothing else until it is answered
    return;
  }
  const bool unload = loaded && behind && deps_.state_machine->applied_index() != LogIndex(0) &&
                      deps_.state_machine->memory_bytes() >= options_.unload_from_bytes && !deps_.receiver->finishing();
  if (unload && !PrepareUnload(core)) return;
  deps_.receiver->OnOffer(from, offer, true, now);
  if (!deps_.receiver->active(now)) return;  // there is no room for it
  last_busy_ = now;
  offered_ = {offer.meta.term, offer.meta.index};
  DropReload();
  if (unload) Unload(core, from);
}

// With a snapshot at the applied index, a reload replays nothing, and the state is not the last copy of any entry (D6).
bool StateUnloader::PrepareUnload(const consensus::Core& core) {
  if (core.role() != consensus::Role::kFollower && core.role() != consensus::Role::kLearner) return false;
  const LogIndex applied = deps_.state_machine->applied_index();
  deps_.scheduler->Require(applied);
  return deps_.scheduler->durable_index() == applied && !deps_.scheduler->running();
}

void StateUnloader::Unload(consensus::Core& core, const consensus::Identity& sender) {
  SLOG_WARN(
      "freeing the tree ({} MiB) to receive the snapshot from server {}; no clients are served until it is loaded",
      deps_.state_machine->memory_bytes() >> 20, ServerNumber(sender.server));
  core.SetStateUnloaded(true);
  deps_.state_machine->Unload();
  deps_.unloaded();
}

void StateUnloader::Tick(consensus::Core& core, absl::Duration now) {
  if (deps_.state_machine->loaded()) return;
  CheckInvariants(core);
  if (reload_ready_) return CompleteReload(core);
  if (reload_ != nullptr || deps_.receiver->active(now)) {
    last_busy_ = now;
    return;
  }
  if (now - last_busy_ < (ExpectsSnapshot(core) ? kReloadDelayExpectingSnapshot : kReloadDelay)) return;
  last_busy_ = now;
  BeginReload();
}

bool StateUnloader::ExpectsSnapshot(const consensus::Core& core) const {
  if (core.Status().vote_end >= offered_) return false;
  // On a slow link a chunk can take seconds, and delay the heartbeats too. A reload would restart the transfer.
  if (deps_.peers->connected().contains(deps_.receiver->sender())) return true;
  // A leader that sends no entries is about to offer one.
  return core.leader() != ServerId(0) && core.commit() <= deps_.state_machine->applied_index();
}

void StateUnloader::BeginReload() {
  deps_.receiver->Abandon();
  absl::StatusOr<std::unique_ptr<interfaces::SnapshotReader>> reader = deps_.store->OpenReader();
  if (!reader.ok()) return FailReload(reader.status());
  SYNOD_CHECK_EQ((*reader)->meta().index, deps_.state_machine->applied_index());
  SLOG_INFO_LIMITED("no snapshot is arriving; loading this server's own at index {} again",
                    (*reader)->meta().index.value());
  reload_ = std::make_shared<Reload>();
  reload_->reader = *std::move(reader);
  reload_->loader = deps_.state_machine->NewLoader();
  ContinueReload();
}

absl::Status StateUnloader::Reload::Advance(size_t chunk_bytes) {
  for (int i = 0; i < kReloadChunksPerTask && !read_all; ++i) {
    SYNOD_ASSIGN_OR_RETURN(const interfaces::SnapshotChunk chunk, reader->ReadChunk(next_chunk++, chunk_bytes));
    for (ByteReader in(chunk.records); in.remaining() > 0;) {
      const std::string_view key = in.Blob();
      const std::string_view value = in.Blob();
      if (!in.ok()) return absl::DataLossError("a snapshot chunk contains malformed records");
      SYNOD_RETURN_IF_ERROR(loader->Add(key, value));
    }
    read_all = chunk.last;
  }
  return read_all ? loader->Finish(reader->meta()) : absl::OkStatus();
}

void StateUnloader::ContinueReload() {
  deps_.worker->Post(
      [this, reload = reload_, bytes = options_.chunk_bytes, loop = deps_.loop, token = scope_.token()]() mutable {
        absl::Status status = reload->Advance(bytes);
        loop->Post([this, reload = std::move(reload), status = std::move(status), token] {
          if (token.cancelled() || reload != reload_) return;
          if (!status.ok()) return FailReload(status);
          if (!reload->read_all) return ContinueReload();
          reload_ready_ = true;
        });
      });
}

void StateUnloader::CompleteReload(consensus::Core& core) {
  const interfaces::SnapshotMeta meta = reload_->reader->meta();
  std::unique_ptr<interfaces::StateLoader> loader = std::move(reload_->loader);
  DropReload();
  SLOG_INFO("loaded this server's own snapshot at index {} again", meta.index.value());
  deps_.state_machine->Install(std::move(loader), meta);
  core.SetStateUnloaded(false);
}

void StateUnloader::FailReload(const absl::Status& why) {
  DropReload();
  if (absl::IsAborted(why) || absl::IsResourceExhausted(why)) {  // D14
    SLOG_WARN_LIMITED("cannot load this server's own snapshot, retrying: {}", why.ToString());
    return;
  }
  // The next start finds the damage and recovers from the other servers.
  deps_.failed(absl::Status(why.code(), absl::StrCat("cannot load this server's own snapshot: ", why.message())));
}

// Freeing a large state takes too long for the loop.
void StateUnloader::DropReload() {
  reload_ready_ = false;
  if (reload_ == nullptr) return;
  deps_.worker->Post([reload = std::exchange(reload_, nullptr)] {
    reload->reader.reset();
    reload->loader.reset();
  });
}

void StateUnloader::CheckInvariants(const consensus::Core& core) const {
  SYNOD_CHECK(core.role() == consensus::Role::kFollower || core.role() == consensus::Role::kLearner);
  SYNOD_CHECK_EQ(deps_.scheduler->durable_index(), deps_.state_machine->applied_index());
  SYNOD_CHECK(!deps_.scheduler->running());
  SYNOD_CHECK(reload_ == nullptr || deps_.receiver->sender() == ServerId(0));
}

}  // namespace synod::node
