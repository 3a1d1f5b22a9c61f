// Sessions that stay open and behave like those of ZooKeeper's Java client, under the control of standard input.
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/bench/zookeeper/modes.h"
#include "tests/bench/zookeeper/work.h"

namespace synod::bench {
namespace {

class SteadySessions final : public SessionOwner {
 public:
  SteadySessions(const Target& target, size_t sessions, size_t data_bytes)
      : target_(target), timeout_(target.session_timeout_ms * kNanosecondsPerMillisecond), payload_(data_bytes) {
    clients_.resize(sessions);
    for (size_t i = 0; i < sessions; ++i) {
      clients_[i].session = std::make_unique<Session>(loop_, *this, i);
      clients_[i].server = i % target.ports.size();
    }
  }

  void Run() {
    for (size_t i = 0; i < kOpenedAtOnce; ++i) OpenNext();
    while (established_ < clients_.size()) Step();
    Report();
    std::string line;
    while (true) {
      Step();
      pollfd input = {.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
      while (::poll(&input, 1, 0) > 0) {
        char c = 0;
        if (::read(STDIN_FILENO, &c, 1) != 1) return;
        if (c != '\n') {
          line.push_back(c);
          continue;
        }
        Execute(line);
        line.clear();
        Report();
      }
    }
  }

  void OnOpen(Session& session) override {
    Client& client = clients_[session.number()];
    client.due = kNotDue;
    ++connected_;
    if (client.lost_at != 0) longest_disconnection_ = std::max(longest_disconnection_, loop_.now() - client.lost_at);
    client.lost_at = 0;
    client.connected = true;
    if (client.established) return;
    client.established = true;
    ++established_;
    OpenNext();
  }
  void OnReply(Session&, const Reply& reply) override {
    if (reply.error != kOk) Fail(absl::StrCat("operation ", static_cast<int>(reply.op), ": error ", reply.error));
    ++replies_;
  }
  void OnLost(Session& session, const std::string& why) override {
    Client& client = clients_[session.number()];
    if (!client.established) Fail(absl::StrCat("session ", session.number(), " could not be opened: ", why));
    if (client.connected) {
      client.connected = false;
      client.lost_at = loop_.now();
      --connected_;
      ++disconnections_;
      // The Java client shuffles its servers, so the sessions of one server spread over all others.
      client.server += session.number() / target_.ports.size() % std::max<size_t>(1, target_.ports.size() - 1);
    }
    client.server = (client.server + 1) % target_.ports.size();
    client.due = loop_.now() + static_cast<int64_t>(session.number() * 7919 % 1000) * kNanosecondsPerMillisecond;
    client.connecting = false;
  }
  void OnExpired(Session& session) override {
    clients_[session.number()].due = kNotDue;
    ++expired_;
  }

 private:
  static constexpr size_t kOpenedAtOnce = 100;
  static constexpr int64_t kNotDue = INT64_MAX;
  static constexpr int64_t kCheckInterval = 20 * kNanosecondsPerMillisecond;

  struct Client {
    std::unique_ptr<Session> session;
    size_t server = 0;
    int64_t due = kNotDue;  // when to connect, or to give up connecting
    int64_t lost_at = 0;
    bool established = false;
    bool connected = false;
    bool connecting = false;
  };

  void OpenNext() {
    if (begun_ < clients_.size()) Connect(clients_[begun_++]);
  }
  void Connect(Client& client) {
    client.connecting = true;
    client.due = loop_.now() + timeout_ / static_cast<int64_t>(target_.ports.size());
    client.session->Open(target_.ports[client.server], target_.session_timeout_ms, target_.tls);
  }

  void Step() {
    loop_.Poll(NowNanoseconds() + kNanosecondsPerMillisecond);
    loop_.Advance();
    SendPings();
    SendRequests();
    if (loop_.now() - checked_ >= kCheckInterval) CheckConnections();
  }

  // Each session pings three times per timeout, and the pings of all are spread evenly.
  void SendPings() {
    const double rounds = 3 * static_cast<double>(loop_.now() - started_) / static_cast<double>(timeout_);
    for (const auto due = static_cast<uint64_t>(rounds * static_cast<double>(clients_.size())); pings_ < due;) {
      Session& session = *clients_[pings_++ % clients_.size()].session;
      if (!session.open() || session.silent_since() != INT64_MAX) continue;
      session.Ping();
      session.Flush();
    }
  }

  void SendRequests() {
    const auto due = static_cast<uint64_t>(rate_ * Milliseconds(loop_.now() - rate_since_) / 1000);
    for (; requests_ < due; ++requests_) {
      Session& session = *clients_[requests_ % clients_.size()].session;
      if (!session.open()) continue;
      if (writing_) {
        session.SetData(Fill::Path(requests_ % znodes_), payload_.Next());
      } else {
        session.GetData(Fill::Path(requests_ % znodes_), false);
      }
      session.Flush();
    }
  }

  // A ping that is unanswered for a third of the timeout makes two thirds since the last reply.
  void CheckConnections() {
    checked_ = loop_.now();
    // Looking into every session each time would cost as much as their pings.
    const bool thorough = ++checks_ % 10 == 0;
    for (Client& client : clients_) {
      const bool silent = thorough && client.connected && client.session->silent_since() < checked_ - timeout_ / 3;
      if (silent || (client.connecting && client.due <= checked_)) {
        client.session->Close();
        OnLost(*client.session, "no answer in time");
      } else if (client.due <= checked_) {
        Connect(client);
      }
    }
  }

  void SetWatches(uint64_t each) {
    uint64_t next = 0;
    for (const Client& client : clients_) {
      const uint64_t replies = replies_ + each, disconnections = disconnections_;
      for (uint64_t i = 0; i < each; ++i) client.session->GetData(Fill::Path(next++ % znodes_), true);
      client.session->Flush();
      while (replies_ < replies) {
        Step();
        if (disconnections_ != disconnections) Fail("a connection was lost while watches were set");
      }
    }
  }

  void Execute(const std::string& line) {
    if (line == "report") return;
    std::istringstream words(line);
    std::string command;
    uint64_t amount = 0;
    if (!(words >> command >> amount >> znodes_) || znodes_ == 0) Fail(absl::StrCat("bad command: ", line));
    rate_ = 0;
    requests_ = 0;
    if (command == "watch") return SetWatches(amount);
    if (command != "write" && command != "read") Fail(absl::StrCat("bad command: ", line));
    writing_ = command == "write";
    rate_ = static_cast<double>(amount);
    rate_since_ = loop_.now();
  }

  void Report() {
    JsonLine()
        .Add("connected", static_cast<double>(connected_))
        .Add("expired", static_cast<double>(expired_))
        .Add("disconnections", static_cast<double>(disconnections_))
        .Add("longest_disconnection_ms", Milliseconds(longest_disconnection_))
        .Add("replies", static_cast<double>(replies_))
        .Print();
    std::fflush(stdout);
    disconnections_ = replies_ = 0;
    longest_disconnection_ = 0;
  }

  Loop loop_;
  const Target& target_;
  const int64_t timeout_;
  const int64_t started_ = NowNanoseconds();
  Payload payload_;
  std::vector<Client> clients_;
  size_t begun_ = 0, established_ = 0, connected_ = 0, expired_ = 0;
  uint64_t pings_ = 0, checks_ = 0;
  int64_t checked_ = 0;

  bool writing_ = false;
  double rate_ = 0;
  int64_t rate_since_ = started_;
  uint64_t requests_ = 0;
  uint64_t znodes_ = 1;

  // Since the last report.
  uint64_t disconnections_ = 0, replies_ = 0;
  int64_t longest_disconnection_ = 0;
};

}  // namespace

void RunSteady(const Target& target, size_t sessions, size_t data_bytes) {
  SteadySessions(target, sessions, data_bytes).Run();
}

}  // namespace synod::bench
