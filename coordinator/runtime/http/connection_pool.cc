#include "coordinator/runtime/http/connection_pool.h"

#include <chrono>
#include <system_error>
#include <utility>

#include "coordinator/base/log.h"

namespace synod::http {
namespace {

// A client that has kept its thread waiting for less is not slow: a burst of requests queues instead.
constexpr std::chrono::milliseconds kPatience{250};
constexpr std::chrono::milliseconds kFullPoolInterval{10};

}  // namespace

ConnectionPool::ConnectionPool(size_t max_connections, absl::Duration idle_timeout,
                               std::function<void(Connection*)> serve)
    : max_connections_(max_connections), idle_timeout_(idle_timeout), serve_(std::move(serve)) {}

void ConnectionPool::Add(int socket) {
  auto connection = std::make_unique<Connection>(socket, idle_timeout_);
  std::unique_lock lock(mutex_);
  for (JoinFinished(); !closed_ && entries_.size() >= max_connections_; JoinFinished()) {
    AbortSlowest();
    finished_.wait_for(lock, kFullPoolInterval);
  }
  if (closed_) return;
  Entry* const entry = &entries_.emplace_back();
  entry->connection = std::move(connection);
  try {
    entry->thread = std::thread([this, entry] { Run(entry); });
  } catch (const std::system_error& error) {
    entries_.pop_back();
    SLOG_WARN_LIMITED("cannot start a thread for an HTTP connection: {}; check the limit on processes", error.what());
  }
}

void ConnectionPool::Close() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  for (const Entry& entry : entries_) {
    if (entry.connection != nullptr) entry.connection->Stop();
  }
  finished_.wait(lock, [this] {
    JoinFinished();
    return entries_.empty();
  });
}

void ConnectionPool::Run(Entry* entry) {
  serve_(entry->connection.get());
  const std::lock_guard lock(mutex_);
  entry->connection.reset();
  finished_.notify_all();
}

void ConnectionPool::JoinFinished() {
  entries_.remove_if([](Entry& entry) {
    if (entry.connection != nullptr) return false;
    entry.thread.join();
    return true;
  });
}

void ConnectionPool::AbortSlowest() {
  Entry* slowest = nullptr;
  Connection::Time earliest = std::chrono::steady_clock::now() - kPatience;
  for (Entry& entry : entries_) {
    const std::optional<Connection::Time> since = entry.connection->WaitingSince();
    if (entry.aborted || !since || *since > earliest) continue;
    slowest = &entry;
    earliest = *since;
  }
  if (slowest == nullptr) return;
  slowest->aborted = true;
  slowest->connection->Abort();
  SLOG_WARN_LIMITED("closed the HTTP connection of a slow client: all {} connections are in use", max_connections_);
}

}  // namespace synod::http
