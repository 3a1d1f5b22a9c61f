// A host name in a server list stands for all its IP addresses, as the system's resolver gives them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/random.h"

namespace synod::client {

// HOST:PORT, or HOST@IP[@IP...]:PORT for a name that was looked up. A certificate is checked against HOST.
struct ServerAddress {
  std::string host;              // without brackets
  std::vector<std::string> ips;  // to be tried in this order; empty: `host` has yet to be looked up
  std::string port;

  static ServerAddress Parse(std::string_view text);
  std::string ToString() const;
  std::string HostAndPort() const;
  // The IP addresses as a target of gRPC, whose own resolver does not follow the system's configuration.
  std::string GrpcTarget() const;
};

// Blocks until it has at least one IP address of the host, the preferred one first. NotFound: there is no such name.
absl::StatusOr<std::vector<std::string>> LookUpHost(const std::string& host);

// One address for each server behind a name, for callers that ask every server. `address` itself if there is one server
// or the look-up fails. Blocks.
std::vector<std::string> ServersBehind(const std::string& address);

// Looks names up for the connections of one StreamLoop, on whose thread it is used. Each look-up has a thread of its
// own, for which nobody waits.
class HostLookups {
 public:
  using Task = absl::AnyInvocable<void()>;
  using LookUp = std::function<absl::StatusOr<std::vector<std::string>>(const std::string& host)>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<ServerAddress>)>;

  // How long a new answer is awaited when there is an earlier one: a failover must not wait for a name server.
  static constexpr absl::Duration kFreshAnswerWait = absl::Milliseconds(100);

  // `post` runs a task on the loop's thread, and may be called from any thread. The tasks must not outlive this object.
  HostLookups(absl::AnyInvocable<void(Task) const> post, uint64_t seed, LookUp look_up = LookUpHost);
  ~HostLookups();

  // Looks the name up again. `done` gets all its addresses, each time beginning with the next one, or Unavailable. It
  // runs inside the call only if `address` needs no look-up.
  void Resolve(const std::string& address, absl::Duration timeout, absl::Duration now, Done done);
  // Answers the callers whose wait ends by `now`.
  void AnswerOverdue(absl::Duration now);
  absl::Duration NextDeadline() const;
  // The largest number of addresses that a name has; at least 1.
  size_t most_addresses() const;

 private:
  struct Waiter {
    absl::Duration until;
    Done done;
  };
  struct Name {
    std::vector<std::string> ips;                        // the last answer
    size_t turn = 0;                                     // selects the address that is tried first
    absl::Duration asked_at = absl::InfiniteDuration();  // of the look-up in progress
    std::vector<Waiter> waiters;
  };
  struct Mailbox;

  void OnLookedUp(const std::string& address, absl::StatusOr<std::vector<std::string>> answer);
  // With the last answer, or else with `why`.
  void Answer(const std::string& address, Done done, std::string_view why);

  const std::shared_ptr<Mailbox> mailbox_;
  const LookUp look_up_;
  Random random_;
  std::map<std::string, Name> names_;  // by HOST:PORT
};

}  // namespace synod::client
