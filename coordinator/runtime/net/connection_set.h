// The open client connections of a server, and what they share: the read buffer, the flush queue and the timeout sweep.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "coordinator/base/check.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/net/buffered_connection.h"
#include "coordinator/runtime/net/flush_queue.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::net {

// `Connection` derives from BufferedConnection. Loop thread only.
//
// Invariants: the set holds exactly the open connections; each deadline belongs to one of them; a sweep is scheduled
// while there are deadlines.
template <typename Connection>
class ConnectionSet final : private BufferedConnection::Owner {
 public:
  // Also bounds how much one client can ask for before the next client is served.
  static constexpr size_t kReadBufferBytes = 64 << 10;

  // Deadlines are checked every `sweep_interval`. `loop` and `clock` outlive the set.
  ConnectionSet(process::Loop* loop, const Clock* clock, absl::Duration sweep_interval)
      : loop_(loop), clock_(clock), sweep_interval_(sweep_interval), flush_queue_(loop, [clock](const auto& batch) {
          const absl::Duration now = clock->Monotonic();
          for (const auto& connection : batch) connection->Flush(now);
        }) {}
  ~ConnectionSet() { Stop(); }

  // Starts the connection, with a first deadline after `timeout`.
  void Add(const std::shared_ptr<Connection>& connection, absl::Duration timeout) {
    SYNOD_CHECK(!scope_.token().cancelled());
    connections_.emplace_hint(connections_.end(), ++added_, connection);
    connection->Start(this, added_);
    connection->SetDeadline(clock_->Monotonic() + timeout);
  }

  size_t size() const { return connections_.size(); }
  // Including those that are closed.
  uint64_t added() const { return added_; }

  // In the order in which they were added. `visit` must not close a connection.
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (const auto& [id, connection] : connections_) visit(*connection);
  }

  // Writes what each stream takes without blocking and closes all connections. None may be added later. Idempotent.
  void Stop() {
    scope_.Cancel();
    while (!connections_.empty()) connections_.begin()->second->Stop();
    flush_queue_.Stop();
    SYNOD_CHECK(deadlines_.empty());
  }

 private:
  void QueueFlush(std::shared_ptr<BufferedConnection> connection) override { flush_queue_.Add(std::move(connection)); }
  void Remove(uint64_t id) override { connections_.erase(id); }
  absl::Span<char> read_buffer() override { return absl::MakeSpan(read_buffer_); }

  void MoveDeadline(uint64_t id, absl::Duration from, absl::Duration to) override {
    deadlines_.erase({from, id});
    if (to == absl::InfiniteDuration()) return;
    deadlines_.emplace(to, id);
    ScheduleSweep();
  }

  void ScheduleSweep() {
    if (!std::exchange(sweep_scheduled_, true)) loop_->PostAfter(sweep_interval_, scope_.Bind([this] { Sweep(); }));
  }

  void Sweep() {
    sweep_scheduled_ = false;
    const absl::Duration now = clock_->Monotonic();
    // Collected first: a connection may set a new deadline that is already due.
    std::vector<uint64_t> due;
    for (auto it = deadlines_.begin(); it != deadlines_.end() && it->first <= now; ++it) due.push_back(it->second);
    for (const uint64_t id : due) {
      if (const auto found = connections_.find(id); found != connections_.end()) found->second->Expire(now);
    }
    if (!deadlines_.empty()) ScheduleSweep();
  }

  process::Loop* const loop_;
  const Clock* const clock_;
  const absl::Duration sweep_interval_;
  std::vector<char> read_buffer_ = std::vector<char>(kReadBufferBytes);
  FlushQueue<BufferedConnection> flush_queue_;
  absl::btree_map<uint64_t, std::shared_ptr<Connection>> connections_;  // by id
  absl::btree_set<std::pair<absl::Duration, uint64_t>> deadlines_;      // time and id
  uint64_t added_ = 0;
  bool sweep_scheduled_ = false;
  TaskScope scope_;
};

}  // namespace synod::net
