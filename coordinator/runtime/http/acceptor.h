// A listening socket, and the thread that accepts its connections. Internal to this folder.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>

#include "coordinator/runtime/http/connection_pool.h"

namespace synod::http {

// httplib's own listener has a backlog of 5, accepts any number of connections that its threads have no time for, and
// closes its port for good on most errors of accept.
class Acceptor {
 public:
  explicit Acceptor(ConnectionPool* pool) : pool_(pool) {}
  ~Acceptor() { Close(); }
  Acceptor(const Acceptor&) = delete;

  // Starts passing connections to the pool. Returns the port, or 0 if it cannot be bound.
  uint16_t Open(const std::string& address, uint16_t port);
  // Also closes the pool, and returns when all its threads have ended. Idempotent.
  void Close();

 private:
  void AcceptUntilClosed(uint16_t port);

  ConnectionPool* const pool_;
  int socket_ = -1;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;  // guarded by mutex_
  std::thread thread_;
};

}  // namespace synod::http
