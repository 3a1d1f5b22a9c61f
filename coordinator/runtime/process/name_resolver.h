// Host name look-ups that neither wait for each other nor delay shutdown.
//
// asio's resolver runs all look-ups of a loop in turn on one thread, cannot cancel the one in progress, and joins that
// thread when the loop is destroyed. Here each name is looked up on a detached thread of its own.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace synod::process {

// Blocks until it has the addresses of a host name. NotFound: the name does not exist. Any other error: no answer.
using NameLookUp = std::function<absl::StatusOr<std::vector<asio::ip::address>>(const std::string& host)>;

// The system's resolver (getaddrinfo).
absl::StatusOr<std::vector<asio::ip::address>> SystemLookUp(const std::string& host);

// Loop thread only.
class NameResolver {
 public:
  using Endpoints = std::vector<asio::ip::tcp::endpoint>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<Endpoints>)>;

  static constexpr size_t kMaxLookUps = 64;  // in progress at once; one per name
  static constexpr size_t kMaxNames = 1024;  // whose last answer is kept
  // How long a caller waits for a fresh answer before it is given the previous one.
  static constexpr absl::Duration kFreshAnswerWait = absl::Milliseconds(250);

  // `context` outlives it. `look_up` runs on other threads, possibly after the resolver is destroyed.
  explicit NameResolver(asio::io_context* context, NameLookUp look_up = SystemLookUp);
  // Does not wait for look-ups in progress. No callback runs afterwards.
  ~NameResolver();
  NameResolver(const NameResolver&) = delete;
  NameResolver& operator=(const NameResolver&) = delete;

  // `host` is a name or an IP address. `done` runs once, on the loop, never inside the call, with at least one endpoint
  // or with NotFound and the reason. An answer that comes after `timeout` is kept for the next call. The previous
  // answer is used while name servers are slow or silent, and forgotten when they say that the name does not exist.
  void Resolve(const std::string& host, uint16_t port, absl::Duration timeout, Done done);

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace synod::process
