// The open connections of a port, each with a thread of its own. Internal to this folder.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/time/time.h"
#include "coordinator/runtime/http/connection.h"

namespace synod::http {

// Slow clients cannot keep others out: while the pool is full, a new connection replaces the one whose client has
// kept its thread waiting longest. Thread-safe.
class ConnectionPool {
 public:
  ConnectionPool(size_t max_connections, absl::Duration idle_timeout, std::function<void(Connection*)> serve);
  ~ConnectionPool() { Close(); }

  // Takes `socket`. Blocks while there is no room, so that further clients wait in the kernel's backlog, where they
  // cost no descriptor.
  void Add(int socket);
  // Stops all connections, and returns when their threads have ended.
  void Close();

 private:
  struct Entry {
    std::unique_ptr<Connection> connection;  // null once the thread is about to end
    std::thread thread;
    bool aborted = false;
  };

  void Run(Entry* entry);
  // These need mutex_.
  void JoinFinished();
  void AbortSlowest();

  const size_t max_connections_;
  const absl::Duration idle_timeout_;
  const std::function<void(Connection*)> serve_;
  std::mutex mutex_;  // guards the following
  std::condition_variable finished_;
  std::list<Entry> entries_;
  bool closed_ = false;
};

}  // namespace synod::http
