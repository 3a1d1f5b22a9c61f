// A tenant that floods, and a quiet session beside it.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/bench/zookeeper/modes.h"
#include "tests/bench/zookeeper/work.h"

namespace synod::bench {
namespace {

constexpr char kFloodRoot[] = "/flood";
constexpr char kQuietPath[] = "/quiet";
constexpr size_t kQuietSessionNumber = 199;  // so its address is 127.0.0.200
constexpr int64_t kQuietPause = 2 * kNanosecondsPerMillisecond;

std::string FloodPath(size_t number) { return absl::StrFormat("%s/n-%06d", kFloodRoot, number); }

class Flood final : public Work {
 public:
  Flood(const FloodOptions& options, Payload& payload) : options_(options), payload_(payload), sent_(options.sessions) {
    for (size_t i = 0; i < options.paths; ++i) paths_.push_back(FloodPath(i));
  }

  bool Next(Session& session) override {
    // The sessions go through the same znodes, so a write fires the watches of all.
    const size_t number = sent_[session.number()]++;
    if (options_.kind == "list") {
      session.GetChildren(kFloodRoot);
    } else if (options_.kind == "multi") {
      session.SetAll(paths_, payload_.Next());
    } else if (options_.kind == "watch" && (number + session.number()) % options_.sessions != 0) {
      session.GetData(paths_[number % paths_.size()], true);
    } else {
      session.SetData(paths_[number % paths_.size()], payload_.Next());
    }
    return true;
  }
  const char* Check(Session&, const Reply& reply) override {
    if (reply.error != kOk) return "a request failed";
    FrameReader body(reply.body);
    if (reply.op == OpCode::kGetChildren && static_cast<size_t>(body.Int()) < options_.paths) return "too few children";
    if (reply.op == OpCode::kMulti && body.Int() != static_cast<int32_t>(OpCode::kSetData)) return "a multi failed";
    return nullptr;
  }
  bool SetsWatches() const override { return options_.kind == "watch"; }

 private:
  const FloodOptions& options_;
  Payload& payload_;
  std::vector<std::string> paths_;
  std::vector<size_t> sent_;  // per session
};

class QuietSession final : public SessionOwner {
 public:
  void OnOpen(Session&) override {}
  void OnReply(Session&, const Reply& reply) override {
    if (reply.error != kOk) Fail(absl::StrCat("the quiet session got error ", reply.error));
    latencies.Add(reply.received - reply.sent);
  }

  Latencies latencies;
};

}  // namespace

void PrepareFlood(const Target& target, size_t paths) {
  Loop loop;
  Payload payload(10);
  Pump pump(loop, target, 1);
  std::vector<std::string> all = {kQuietPath, kFloodRoot};
  for (size_t i = 0; i < paths; ++i) all.push_back(FloodPath(i));
  Ensure work(std::move(all), payload);
  const Pump::Result result = pump.Run(work, 200, 0, Pump::kUntilDone);
  pump.CloseSessions();
  JsonLine().Add("znodes", static_cast<double>(result.operations)).Print();
}

void RunFlood(const Target& target, const FloodOptions& options) {
  Loop loop;
  Payload payload(options.data_bytes);
  Pump pump(loop, target, options.sessions);
  Flood work(options, payload);
  const Pump::Result result = pump.Run(work, options.outstanding, options.warm_up, options.seconds);
  pump.CloseSessions();
  JsonLine().Add("per_second", static_cast<double>(result.operations) / result.seconds).Print();
}

void RunQuiet(const Target& target, double seconds) {
  Loop loop;
  Payload payload(100);
  QuietSession owner;
  Session session(loop, owner, kQuietSessionNumber);
  const auto await = [&] {
    const int64_t deadline = NowNanoseconds() + target.session_timeout_ms * kNanosecondsPerMillisecond;
    session.Flush();
    while (!session.open() || session.outstanding() != 0) {
      if (NowNanoseconds() > deadline) Fail("the quiet session got no reply within its timeout");
      loop.Poll(deadline);
    }
  };
  session.Open(target.ports.front(), target.session_timeout_ms, target.tls);
  await();
  const int64_t end = NowNanoseconds() + static_cast<int64_t>(seconds * static_cast<double>(kNanosecondsPerSecond));
  do {
    loop.Poll(NowNanoseconds() + kQuietPause);
    session.SetData(kQuietPath, payload.Next());
    await();
  } while (loop.now() < end);
  JsonLine()
      .Add("operations", static_cast<double>(owner.latencies.count()))
      .Add("p50_us", owner.latencies.Microseconds(0.5))
      .Add("p99_us", owner.latencies.Microseconds(0.99))
      .Print();
}

}  // namespace synod::bench
