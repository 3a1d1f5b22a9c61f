// Compare-and-set by ZooKeeper's protocol. The servers run with linearizableReads, so that its reads are judged too.
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/zookeeper_client.h"
#include "tests/support/linearizability.h"

namespace synod::testing {
namespace {

constexpr int kZooKeeperClients = 3;
constexpr int kNodesAtATime = 3;
constexpr absl::Duration kGeneration = absl::Seconds(15);  // as workload.h: the checker wants few operations on a node

class ZooKeeperRegisters final : public Load {
 public:
  explicit ZooKeeperRegisters(const LoadOptions& options) : options_(options) {}
  ~ZooKeeperRegisters() override { End(); }
  std::string name() const override { return "registers by ZooKeeper's protocol"; }
  std::string promise() const override { return "linearizable"; }
  int clients() const override { return kZooKeeperClients; }

  absl::Status Start() override {
    ZooKeeperClient client(options_, 0);
    const ZooKeeperResult root = client.Create("/zk", "", 0);
    if (root != ZooKeeperResult::kOk) return absl::UnavailableError(absl::StrCat("error ", static_cast<int>(root)));
    start_ = absl::Now();
    for (int i = 1; i <= kZooKeeperClients; ++i) threads_.emplace_back([this, i] { Run(i); });
    return absl::OkStatus();
  }
  absl::Status Stop() override {
    End();
    return absl::OkStatus();
  }
  std::string Judge() override {
    const LinearizabilityResult result = CheckLinearizable(history_, /*steps_max=*/2'000'000'000);
    return result.verdict == LinearizabilityResult::Verdict::kLinearizable ? "" : result.explanation + "\n";
  }
  std::string History() const override { return FormatHistory(history_); }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  void Run(int number) {
    ZooKeeperClient client(options_, static_cast<size_t>(number));
    for (int step = 0; !stopping_; ++step) {
      const auto generation = static_cast<int>((absl::Now() - start_) / kGeneration);
      const std::string key = absl::StrCat("/zk/", generation, "-", (step + number) % kNodesAtATime);
      const std::string value = absl::StrCat(number, ".", step);
      ZooKeeperClient::Node node;
      RegisterOp get = Op(number, RegisterCall::kGet, key, "");
      const ZooKeeperResult read = client.Get(key, &node);
      get.value = node.data;
      get.version = node.version;
      Record(get, read);
      if (read == ZooKeeperResult::kNoNode) {
        RegisterOp create = Op(number, RegisterCall::kCreate, key, value);
        Record(create, client.Create(key, value, 0));
      } else if (read == ZooKeeperResult::kOk) {
        RegisterOp set = Op(number, RegisterCall::kSet, key, value);
        set.expected_version = set.version = node.version;
        const ZooKeeperResult done = client.Set(key, value, &set.version);
        Record(set, done);
      }
      absl::SleepFor(absl::Milliseconds(read == ZooKeeperResult::kOk ? 1 : 5));
    }
  }

  static RegisterOp Op(int client, RegisterCall call, const std::string& key, const std::string& value) {
    RegisterOp op;
    op.client = client;
    op.invoked = CampaignNow();
    op.call = call;
    op.key = key;
    op.value = value;
    return op;
  }

  // Keeps what says something of the register.
  void Record(RegisterOp op, ZooKeeperResult result) {
    op.returned = CampaignNow();
    const bool write = op.call != RegisterCall::kGet;
    switch (result) {
      case ZooKeeperResult::kOk:
        break;
      case ZooKeeperResult::kNoNode:
        op.outcome = RegisterOutcome::kNoNode;
        break;
      case ZooKeeperResult::kNodeExists:
        op.outcome = RegisterOutcome::kNodeExists;
        break;
      case ZooKeeperResult::kBadVersion:
        op.outcome = RegisterOutcome::kBadVersion;
        break;
      case ZooKeeperResult::kNotSent:
      case ZooKeeperResult::kSessionExpired:
        return;
      default:
        if (!write) return;
        op.outcome = RegisterOutcome::kUnknown;
    }
    log_.Add(op.client, {op.invoked, op.returned, write, op.outcome != RegisterOutcome::kUnknown});
    std::lock_guard lock(mutex_);
    history_.push_back(std::move(op));
  }

  const LoadOptions options_;
  absl::Time start_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  RegisterHistory history_;  // guarded by mutex_ until Stop
};

}  // namespace

std::unique_ptr<Load> ZooKeeperRegisterLoad(const LoadOptions& options) {
  return std::make_unique<ZooKeeperRegisters>(options);
}

}  // namespace synod::testing
