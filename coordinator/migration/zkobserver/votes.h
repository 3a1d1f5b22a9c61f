// Asks ZooKeeper servers whom they follow, on their election ports, as a server that does not vote may. This works
// whatever stands between the clients and the servers, and has no effect on an election.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/migration/zkobserver/servers.h"
#include "coordinator/migration/zkobserver/socket.h"
#include "coordinator/tls/context.h"

namespace synod::zkobserver {

struct Vote {
  enum class State : uint8_t {
    kUnreachable,  // no connection, so far or for good
    kSilent,       // connected without an answer, as to a frozen process
    kClosed,       // the connection was refused or closed
    kLooking,      // this and the following are answers
    kFollowing,
    kLeading,
    kObserving,
  };
  State state = State::kUnreachable;
  int64_t leader = -1;
  int64_t epoch = 0;
  bool answered() const { return state >= State::kLooking; }
};

// Asks one server, as the observer `id`. kClosed: it gave no valid answer.
Vote AskVote(Stream& stream, int64_t id);

// Asks all servers at once, and listens for their answers until it is destroyed.
class VotePoll {
 public:
  // `tls` may be null, and outlives this.
  VotePoll(const std::vector<SourceServer>& servers, const tls::Context* tls)
      : VotePoll(servers, &SourceServer::election_port, true, tls) {}
  // Only connects to `port`: kSilent means that a process, running or frozen, listens there.
  VotePoll(const std::vector<SourceServer>& servers, uint16_t SourceServer::*port)
      : VotePoll(servers, port, false, nullptr) {}
  ~VotePoll();
  VotePoll(const VotePoll&) = delete;

  // In the order of the servers. Waits until nothing can change any more, but at most `timeout`.
  std::vector<Vote> Await(absl::Duration timeout);

 private:
  VotePoll(const std::vector<SourceServer>& servers, uint16_t SourceServer::*port, bool ask, const tls::Context* tls);
  Vote Poll(const std::string& host, uint16_t port, bool ask, const tls::Context* tls, size_t index);

  Waker waker_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Vote> votes_;
  size_t finished_ = 0;
  std::vector<std::thread> threads_;
};

}  // namespace synod::zkobserver
