// What stands above and below a node in its tests: all of it does what the test says, and remembers what it was told.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/raft/node/node.h"
#include "tests/support/test_executor.h"

namespace synod::node {

// A log in memory whose syncs end when the test says so.
class ToyLog final : public interfaces::LogStorage {
 public:
  absl::Status SaveHardState(const consensus::HardState&) override { return absl::OkStatus(); }
  absl::Status CutSuffix(LogIndex from) override {
    while (last_index() >= from) entries.pop_back();
    ++cut_counter;
    return absl::OkStatus();
  }
  absl::Status Append(absl::Span<const consensus::Entry> added, LogIndex) override {
    entries.insert(entries.end(), added.begin(), added.end());
    needs_sync_ = true;
    return absl::OkStatus();
  }
  void StartSync(absl::AnyInvocable<void(absl::StatusOr<interfaces::SyncDone>)> done) override {
    done_ = std::move(done);
    covers_ = {last_index(), cut_counter};
    needs_sync_ = false;
  }
  void FinishSync() {
    if (done_) std::exchange(done_, nullptr)(covers_);
  }
  bool SyncInFlight() const override { return done_ != nullptr; }
  bool NeedsSync() const override { return needs_sync_; }
  absl::Status WriteMark(LogIndex) override {
    ++marks;
    return absl::OkStatus();
  }
  absl::StatusOr<LogIndex> CompactTo(consensus::LogEnd, LogIndex keep_from) override {
    kept_from = keep_from;
    return LogIndex(1);
  }
  absl::Status ResetTo(LogIndex, Term) override { return absl::OkStatus(); }
  absl::Status Repair(const consensus::Entry& entry, Term) override {
    if (entries.at(entry.index.value() - 1).term != entry.term)
      return absl::InvalidArgumentError("another one stands there");
    ++repairs;
    return absl::OkStatus();
  }
  absl::StatusOr<consensus::Entry> ReadRecord(LogIndex index, Term term) override {
    if (index == rotten) return absl::DataLossError("rotten");
    if (index > last_index() || entries[index.value() - 1].term != term) return absl::NotFoundError("toy");
    return entries[index.value() - 1];
  }
  absl::StatusOr<std::vector<consensus::Entry>> ReadEntries(LogIndex low, LogIndex high, uint64_t) override {
    if (low == rotten) return absl::DataLossError("rotten");
    std::vector<consensus::Entry> out;
    for (const consensus::Entry& entry : entries) {
      if (entry.index >= low && entry.index < high) out.push_back(entry);
    }
    return out;
  }
  LogIndex last_index() const override { return LogIndex(entries.size()); }
  uint64_t bytes_on_disk() const override { return 0; }

  std::vector<consensus::Entry> entries;
  LogIndex rotten;     // no read can begin there
  LogIndex kept_from;  // by the last compaction
  int repairs = 0;
  int marks = 0;
  uint64_t cut_counter = 0;

 private:
  bool needs_sync_ = false;
  interfaces::SyncDone covers_;
  absl::AnyInvocable<void(absl::StatusOr<interfaces::SyncDone>)> done_;
};

class ToyInstaller final : public interfaces::SnapshotInstaller {
 public:
  explicit ToyInstaller(std::function<absl::Status()> meanwhile) : meanwhile_(std::move(meanwhile)) {}
  absl::Status Add(std::string_view, std::string_view) override { return absl::OkStatus(); }
  absl::Status Finish() override { return meanwhile_ ? meanwhile_() : absl::OkStatus(); }

 private:
  const std::function<absl::Status()> meanwhile_;
};

class ToyReader final : public interfaces::SnapshotReader {
 public:
  ToyReader(LogIndex index, absl::StatusOr<interfaces::SnapshotChunk> chunk)
      : meta_{.index = index}, chunk_(std::move(chunk)) {}
  const interfaces::SnapshotMeta& meta() const override { return meta_; }
  absl::StatusOr<interfaces::SnapshotChunk> ReadChunk(uint64_t, size_t) override { return chunk_; }

 private:
  const interfaces::SnapshotMeta meta_;
  const absl::StatusOr<interfaces::SnapshotChunk> chunk_;
};

class ToySnapshots final : public interfaces::SnapshotStore {
 public:
  std::optional<interfaces::SnapshotMeta> meta() const override { return std::nullopt; }
  absl::Status Load(interfaces::RecordSink*) override { return absl::OkStatus(); }
  void Write(std::vector<interfaces::SnapshotRecord>, interfaces::SnapshotMeta meta,
             absl::AnyInvocable<void(absl::Status)> done) override {
    newest = meta.index;
    writes.push_back(std::move(done));
  }
  absl::StatusOr<std::unique_ptr<interfaces::SnapshotReader>> OpenReader() override {
    return std::make_unique<ToyReader>(newest, chunk);
  }
  absl::StatusOr<std::unique_ptr<interfaces::SnapshotInstaller>> BeginInstall(
      const interfaces::SnapshotMeta& meta) override {
    newest = meta.index;
    return std::make_unique<ToyInstaller>(while_finishing);
  }
  uint64_t bytes_on_disk() const override { return 0; }
  std::vector<absl::AnyInvocable<void(absl::Status)>> writes;                    // their completions
  std::function<absl::Status()> while_finishing;                                 // an install, and how that ends
  LogIndex newest;                                                               // that was begun
  absl::StatusOr<interfaces::SnapshotChunk> chunk = absl::DataLossError("toy");  // what its readers give
};

class ToyTransport final : public interfaces::Transport {
 public:
  void Send(ServerId to, interfaces::PeerMessage message) override { sent.emplace_back(to, std::move(message)); }
  void Flush() override { on_flush(); }
  void SetHello(const interfaces::PeerHello&) override {}
  void SetPeers(const std::vector<std::pair<ServerId, std::string>>&) override {}
  size_t QueuedBytes(ServerId) const override { return 0; }
  // Those of one kind since the last call of it.
  template <typename Kind>
  std::vector<std::pair<ServerId, Kind>> Take() {
    std::vector<std::pair<ServerId, Kind>> out;
    std::deque<std::pair<ServerId, interfaces::PeerMessage>> rest;
    for (auto& [to, message] : sent) {
      if (Kind* kind = std::get_if<Kind>(&message)) {
        out.emplace_back(to, std::move(*kind));
      } else {
        rest.emplace_back(to, std::move(message));
      }
    }
    sent = std::move(rest);
    return out;
  }
  std::deque<std::pair<ServerId, interfaces::PeerMessage>> sent;
  std::function<void()> on_flush = [] {};
};

class ToyLoader final : public interfaces::StateLoader {
 public:
  absl::Status Add(std::string_view, std::string_view) override { return absl::OkStatus(); }
  absl::Status Finish(const interfaces::SnapshotMeta&) override { return absl::OkStatus(); }
};

class ToyState final : public interfaces::StateMachine {
 public:
  absl::Status Apply(LogIndex index, Term, const interfaces::CommandBatch& batch) override {
    applied = index;
    for (std::string_view command : batch.commands) commands.emplace_back(command);
    return absl::OkStatus();
  }
  void Skip(LogIndex index, Term) override { applied = index; }
  LogIndex applied_index() const override { return applied; }
  Term applied_term() const override { return Term(0); }
  uint64_t log_clock_us() const override { return 0; }
  uint64_t digest() const override { return 0; }
  uint32_t digest_version() const override { return 1; }
  uint32_t version_in_force() const override { return 1; }
  uint32_t version_known() const override { return known; }
  interfaces::SnapshotMeta CloseSnapshot() override { return {.index = applied}; }
  bool WriteClosed(absl::Duration, std::vector<interfaces::SnapshotRecord>*) override { return true; }
  void AbandonSnapshot() override {}
  size_t changed_records() const override { return 0; }
  std::unique_ptr<interfaces::StateLoader> NewLoader() override { return std::make_unique<ToyLoader>(); }
  void Install(std::unique_ptr<interfaces::StateLoader>, const interfaces::SnapshotMeta& meta) override {
    applied = meta.index;
    unloaded = false;
  }
  void Unload() override { unloaded = true; }
  bool loaded() const override { return !unloaded; }
  size_t memory_bytes() const override { return bytes; }
  std::string AdmitCommand(std::string command, interfaces::Shortage short_of) override {
    shortage = short_of;
    return short_of == interfaces::Shortage::kVersion ? "no" : command;
  }
  uint32_t VersionOf(std::string_view command) const override { return command.starts_with("version 2") ? 2 : 1; }

  LogIndex applied;
  bool unloaded = false;
  size_t bytes = 0;
  uint32_t known = 1;
  interfaces::Shortage shortage = interfaces::Shortage::kNone;  // at the last AdmitCommand
  std::vector<std::string> commands;
};

class Observer final : public NodeObserver {
 public:
  void OnRoleChange(const consensus::RoleChange&) override {}
  void OnResubmit() override { ++resubmits; }
  void OnServiceMessage(ServerId, const std::string&) override {}
  void OnPeerUp(ServerId) override {}
  void OnPeerDown(ServerId) override {}
  void OnQueueDrained() override {}
  void OnStateUnloaded() override { ++unloads; }
  int resubmits = 0;
  int unloads = 0;
};

class ExecutorClock final : public Clock {
 public:
  explicit ExecutorClock(const sim::TestExecutor* executor) : executor_(executor) {}
  absl::Duration Monotonic() const override { return executor_->now(); }
  int64_t WallMillis() const override { return wall_ms; }
  int64_t wall_ms = 0;

 private:
  const sim::TestExecutor* const executor_;
};

}  // namespace synod::node
