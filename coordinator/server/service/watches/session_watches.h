// The watches that sessions have set on this server.
#pragma once

#include <string_view>
#include <vector>

#include "absl/types/span.h"
#include "coordinator/server/service/connection_table.h"
#include "coordinator/server/service/reads.h"
#include "coordinator/server/service/service_metrics.h"
#include "coordinator/server/service/watches/watch_streams.h"
#include "coordinator/state/watches/watch_table.h"

namespace synod::service {

// Shares ServiceConfig::watch_bytes_max with the watch streams.
// Invariant: every watch belongs to an open connection whose session has `has_watches` set.
class SessionWatches {
 public:
  // The message for closing a connection whose watches cannot be restored.
  static constexpr std::string_view kNoRoom = "this server has too many watches; connect to another server";

  struct Dependencies {
    const ServiceConfig& config;
    const statemachine::StateMachine& state;
    ServiceMetrics& metrics;
    LoadMeter& load;
    ConnectionTable& connections;
    const WatchStreams& streams;
  };
  explicit SessionWatches(const Dependencies& deps) : deps_(deps) {}

  // Executes a read and sets the watch that it asks for. Fails with kOverloaded if there is no room for that watch.
  void ReadAndWatch(ClientConnection& connection, const Operation& operation, Reply* reply);
  // Sets the watches of a reconnected client and notifies it of those that are already due. Returns false if there is
  // no room. The caller must then close the connection, because clients ignore an error in the reply.
  [[nodiscard]] bool Restore(ClientConnection& connection, absl::Span<const WatchSet> sets);
  void RemoveAll(ClientConnection& connection);

  void Fire(const std::vector<tree::Event>& events);
  void Notify(ClientConnection& connection, const Notification& notification);

  const watches::WatchTable& table() const { return table_; }
  size_t watch_count() const { return table_.watch_count(); }
  size_t path_count() const { return table_.path_count(); }
  // Ordered by session.
  std::vector<WatchesOfSession> List() const;

 private:
  ReadContext ContextOf(ClientConnection& connection);

  const Dependencies deps_;
  watches::WatchTable table_;
  std::vector<watches::Notification> fired_;  // reused, to save allocations
};

}  // namespace synod::service
