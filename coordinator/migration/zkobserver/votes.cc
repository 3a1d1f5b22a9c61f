#include "coordinator/migration/zkobserver/votes.h"

#include <string>

#include "coordinator/base/system_random.h"

namespace synod::zkobserver {

Vote AskVote(Stream& stream, int64_t id) {
  constexpr int32_t kObserving = 3;
  const std::string notification = Int(kObserving) + Long(-1) + Long(-1) + Long(0) + Long(0) + Int(1);
  // Length, state, leader, zxid, election round, epoch.
  char answer[4 + 4 + 4 * 8];
  if (!stream.Write(Long(id) + Int(static_cast<int32_t>(notification.size())) + notification).ok() ||
      !stream.Read(answer, sizeof answer).ok()) {
    return {Vote::State::kClosed};
  }
  const int32_t state = IntAt(answer + 4);
  if (state < 0 || state > kObserving) return {Vote::State::kClosed};
  return {static_cast<Vote::State>(static_cast<int>(Vote::State::kLooking) + state), LongAt(answer + 8),
          LongAt(answer + 32)};
}

VotePoll::VotePoll(const std::vector<SourceServer>& servers, uint16_t SourceServer::*port, bool ask,
                   const tls::Context* tls)
    : votes_(servers.size()) {
  threads_.reserve(servers.size());
  for (size_t i = 0; i < servers.size(); ++i) {
    threads_.emplace_back([this, server = servers[i], port, ask, tls, i] {
      const Vote vote = Poll(server.host, server.*port, ask, tls, i);
      const std::lock_guard lock(mutex_);
      votes_[i] = vote;
      ++finished_;
      changed_.notify_all();
    });
  }
}

VotePoll::~VotePoll() {
  waker_.Cancel();
  for (std::thread& thread : threads_) thread.join();
}

std::vector<Vote> VotePoll::Await(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, absl::ToChronoNanoseconds(timeout), [this] { return finished_ == votes_.size(); });
  return votes_;
}

Vote VotePoll::Poll(const std::string& host, uint16_t port, bool ask, const tls::Context* tls, size_t index) {
  const auto connected = Socket::Connect(host, port, absl::InfiniteDuration(), &waker_);
  if (!connected.ok()) {
    return {absl::IsUnavailable(connected.status()) ? Vote::State::kUnreachable : Vote::State::kClosed};
  }
  {
    const std::lock_guard lock(mutex_);
    votes_[index].state = Vote::State::kSilent;
  }
  Socket& socket = **connected;
  if (!ask) {
    char byte = 0;
    return {socket.Read(&byte, 1).ok() ? Vote::State::kSilent : Vote::State::kClosed};
  }
  // The id must be above the server's, or it hangs up and calls back. It is new each time, because a server first
  // repeats its last message to an id that it knows.
  const auto id = static_cast<int64_t>(SystemRandom() >> 3 | uint64_t{1} << 62);
  return socket.StartTls(tls).ok() ? AskVote(socket, id) : Vote{Vote::State::kClosed};
}

}  // namespace synod::zkobserver
