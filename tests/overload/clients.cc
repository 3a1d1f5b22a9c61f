#include "tests/overload/clients.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/bench/measure.h"

namespace synod::overload {
namespace {

using bench::kNanosecondsPerMillisecond;
using bench::kNanosecondsPerSecond;
using bench::NowNanoseconds;

constexpr int64_t kLookEvery = 50 * kNanosecondsPerMillisecond;
// Within which a client whose server was no good tries the next, as ZooKeeper's Java client does.
constexpr double kRetryWithin = 1;

int64_t Nanoseconds(double seconds) {
  return static_cast<int64_t>(seconds * static_cast<double>(kNanosecondsPerSecond));
}

}  // namespace

Clients::Clients(const bench::Target& target, size_t count, int64_t patience)
    : target_(target),
      timeout_(target.session_timeout_ms * kNanosecondsPerMillisecond),
      patience_(patience),
      clients_(count) {
  for (size_t i = 0; i < count; ++i) {
    clients_[i].session = std::make_unique<bench::Session>(loop_, *this, i);
    clients_[i].server = i;
  }
}

void Clients::Until(const char* what, double seconds, const std::function<bool()>& condition) {
  const int64_t limit = NowNanoseconds() + Nanoseconds(seconds);
  while (!condition()) {
    Turn();
    if (loop_.now() > limit) {
      bench::Fail(absl::StrCat("not within ", seconds, " s: ", what, " (", open_, " of ", count(),
                               " sessions have a connection)"));
    }
  }
}

void Clients::For(double seconds) {
  const int64_t end = NowNanoseconds() + Nanoseconds(seconds);
  while (loop_.now() < end) Turn();
}

void Clients::Turn() {
  loop_.Poll(loop_.now() + kNanosecondsPerMillisecond);
  if (loop_.now() >= next_look_) {
    // What has come and was not read is no silence of a server. Every socket gets its turn, however long that takes:
    // otherwise a busy machine opens connections faster than it sends their connect requests, and never recovers.
    for (size_t served = 0, ready = 1; ready > 0 && served < count(); served += ready) {
      ready = static_cast<size_t>(loop_.Poll(0));
    }
    Look(loop_.now());
  }
  OnTurn(loop_.now());
}

void Clients::Look(int64_t now) {
  next_look_ = now + kLookEvery;
  for (Client& client : clients_) {
    bench::Session& session = *client.session;
    const bool hangs = client.state == Client::State::kOpen && session.silent_since() < now - patience_;
    if (!hangs && now < client.next) continue;
    if (client.state == Client::State::kApart) {
      Connect(client, now);
    } else if (hangs || client.state == Client::State::kConnecting) {
      ++given_up_;
      session.Close();
      Leave(client, now + Within(kRetryWithin));
    } else {
      client.next = now + timeout_ / 3;
      session.Ping();
      session.Flush();
    }
  }
}

int64_t Clients::Within(double seconds) {
  return std::uniform_int_distribution<int64_t>(0, Nanoseconds(seconds))(random_);
}

void Clients::ConnectWithin(double seconds) {
  loop_.Advance();
  for (Client& client : clients_) {
    if (client.state == Client::State::kApart) client.next = loop_.now() + Within(seconds);
  }
}

void Clients::Scatter() {
  for (Client& client : clients_) {
    if (client.state == Client::State::kApart) continue;
    client.session->Close();
    Leave(client, 0);
  }
  ConnectWithin(1);
}

void Clients::Retire(bench::Session& session) {
  session.Close();
  Leave(clients_[session.number()], INT64_MAX);
}

void Clients::Connect(Client& client, int64_t now) {
  client.state = Client::State::kConnecting;
  client.next = now + timeout_ / 3;
  client.session->Open(target_.PortOf(client.server), target_.session_timeout_ms, target_.tls);
}

void Clients::Leave(Client& client, int64_t connect_at) {
  const bool had = client.state == Client::State::kOpen;
  client.state = Client::State::kApart;
  client.next = connect_at;
  // Any other: were it the next one, it would get all of a dead server's clients.
  const size_t others = target_.ports.size() - 1;
  if (others > 0) client.server += 1 + random_() % others;
  if (!had) return;
  --open_;
  OnGone(*client.session);
}

void Clients::OnOpen(bench::Session& session) {
  Client& client = clients_[session.number()];
  client.state = Client::State::kOpen;
  client.next = loop_.now() + timeout_ / 3;
  ++open_;
  OnBack(session);
}

void Clients::OnLost(bench::Session& session, const std::string&) {
  ++lost_;
  Leave(clients_[session.number()], loop_.now() + Within(kRetryWithin));
}

}  // namespace synod::overload
