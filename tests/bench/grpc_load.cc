// grpc_load MODE SERVERS COUNT SECONDS: load through the client library, for scripts/bench.sh etcd.
//
// COUNT clients are spread over SERVERS. Each has its own connection and a znode of 100 bytes.
//   write, local, linearizable  each client has one write or one read in flight
//   failover                    as write; the library sends a write again when the leader changes
//   watch                       all clients watch one znode; an operation is a write and all of its events
//   fill                        creates COUNT znodes, 100 in an operation, however long that takes
// After a warm-up it prints `started`, and SECONDS later one line of JSON. Any error ends the run.
#include <atomic>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/blocking_counter.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "coordinator/client/blocking.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

using Clients = std::vector<std::unique_ptr<client::BlockingClient>>;
using Done = absl::AnyInvocable<void()>;
// Starts an operation of the client with this index.
using Start = absl::AnyInvocable<void(size_t, Done) const>;

constexpr size_t kFillBatch = 100;
constexpr size_t kFillClients = 8;

std::string Value() { return std::string(100, 'x'); }  // NOLINT(modernize-return-braced-init-list): two characters
std::string Key(size_t index) { return absl::StrCat("/key-", index); }

template <typename T>
void Must(const client::Result<T>& result) {
  if (!result.ok()) Fail(result.error().ToString());
}

Clients Connect(const std::vector<std::string>& servers, size_t count) {
  Clients clients;
  for (size_t i = 0; i < count; ++i) {
    client::ClientOptions options;
    options.servers = servers[i % servers.size()];
    auto made = client::BlockingClient::Create(std::move(options));
    if (!made.ok()) Fail(made.status().ToString());
    Must((*made)->Put(Key(i), Value()));
    clients.push_back(*std::move(made));
  }
  return clients;
}

void SayStarted() {
  std::puts("started");
  (void)std::fflush(stdout);
}

void Report(const std::vector<Latencies>& of_clients, double seconds) {
  Latencies all;
  for (const Latencies& latencies : of_clients) all.Append(latencies);
  if (all.count() == 0) Fail("no operation was answered");
  JsonLine()
      .Add("operations", static_cast<double>(all.count()))
      .Add("seconds", seconds)
      .Add("p50_us", all.Microseconds(0.5))
      .Add("p99_us", all.Microseconds(0.99))
      .Add("max_us", all.Microseconds(1))
      .Print();
  (void)std::fflush(stdout);
}

// Each client starts its next operation in the callback of the last one.
class Repeater {
 public:
  Repeater(size_t count, double seconds, Start start)
      : start_(std::move(start)), seconds_(seconds), latencies_(count), running_(static_cast<int>(count)) {}

  void Run() {
    for (size_t i = 0; i < latencies_.size(); ++i) Next(i);
    absl::SleepFor(absl::Nanoseconds(begin_ - NowNanoseconds()));
    SayStarted();
    running_.Wait();
    Report(latencies_, seconds_);
  }

 private:
  void Next(size_t index) {
    start_(index, [this, index, sent = NowNanoseconds()] {
      const int64_t now = NowNanoseconds();
      if (now >= end_) {
        running_.DecrementCount();
        return;
      }
      if (now > begin_) latencies_[index].Add(now - sent);
      Next(index);
    });
  }

  const Start start_;
  const double seconds_;
  const int64_t begin_ = NowNanoseconds() + kNanosecondsPerSecond;
  const int64_t end_ = begin_ + static_cast<int64_t>(seconds_ * 1e9);
  std::vector<Latencies> latencies_;
  absl::BlockingCounter running_;
};

void Request(const std::string& mode, client::Client& client, std::string key, Done done) {
  auto answered = [done = std::move(done)](const auto& result) mutable {
    Must(result);
    done();
  };
  if (mode == "write" || mode == "failover") {
    client.Set(std::move(key), Value(), -1, std::move(answered));
  } else if (mode == "local" || mode == "linearizable") {
    const auto strength = mode == "local" ? client::ReadStrength::kLocal : client::ReadStrength::kLinearizable;
    client.Get(std::move(key), strength, nullptr, std::move(answered));
  } else {
    Fail("no such mode: " + mode);
  }
}

void Watch(const Clients& clients, double seconds) {
  // The events and the reply that the running operation still waits for. The last one ends it.
  std::atomic<size_t> missing = 0;
  Done running;
  const auto arrived = [&] {
    if (--missing == 0) std::exchange(running, nullptr)();
  };
  for (const auto& watcher : clients) {
    Must(watcher->AddWatch(Key(0), client::PersistentWatchKind::kPersistent,
                           [&](const client::WatchEvent&) { arrived(); }));
  }
  Repeater(1, seconds, [&](size_t, Done done) {
    running = std::move(done);
    missing = clients.size() + 1;
    Request("write", clients[0]->async(), Key(0), arrived);
  }).Run();
}

void Fill(const Clients& clients, size_t count) {
  SayStarted();
  const int64_t begin = NowNanoseconds();
  std::vector<Latencies> latencies(clients.size());
  std::vector<std::jthread> threads;
  threads.reserve(clients.size());
  for (size_t i = 0; i < clients.size(); ++i) {
    threads.emplace_back([&, i] {
      for (size_t batch = i; batch < count / kFillBatch; batch += clients.size()) {
        std::vector<client::Operation> creates = {client::Operation::Create(absl::StrFormat("/%08d", batch), Value())};
        for (size_t n = 1; n < kFillBatch; ++n)
          creates.push_back(client::Operation::Create(absl::StrFormat("/%08d/%06d", batch, n), Value()));
        const int64_t sent = NowNanoseconds();
        const auto outcome = clients[i]->Multi(std::move(creates));
        Must(outcome);
        if (!outcome->error.ok()) Fail(outcome->error.ToString());
        latencies[i].Add(NowNanoseconds() - sent);
      }
    });
  }
  threads.clear();
  Report(latencies, Milliseconds(NowNanoseconds() - begin) / 1e3);
}

void Main(const std::vector<std::string>& arguments) {
  size_t count = 0;
  double seconds = 0;
  if (arguments.size() != 5 || !absl::SimpleAtoi(arguments[3], &count) || !absl::SimpleAtod(arguments[4], &seconds))
    Fail("usage: grpc_load MODE SERVERS COUNT SECONDS");
  // As in Synod's own programs.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const std::string& mode = arguments[1];
  const Clients clients = Connect(absl::StrSplit(arguments[2], ','), mode == "fill" ? kFillClients : count);
  if (mode == "watch") {
    Watch(clients, seconds);
  } else if (mode == "fill") {
    Fill(clients, count);
  } else {
    Repeater(count, seconds, [&](size_t i, Done done) {
      Request(mode, clients[i]->async(), Key(i), std::move(done));
    }).Run();
  }
  for (const auto& each : clients) Must(each->Close());
}

}  // namespace
}  // namespace synod::bench

int main(int argc, char** argv) { synod::bench::Main({argv, argv + argc}); }
