// Clients that add sequential znodes, half of them by the client library and half by ZooKeeper's protocol.
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/client/blocking.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/zookeeper_client.h"

namespace synod::testing {
namespace {

constexpr char kElements[] = "/elements";
constexpr int kAdders = 4;
// All elements are read at once in the end: there need not be more of them than a fault can hit.
constexpr absl::Duration kBetweenElements = absl::Milliseconds(4);

enum class Added { kYes, kNo, kUnknown };

class Elements final : public Load {
 public:
  explicit Elements(const LoadOptions& options) : options_(options) {}
  ~Elements() override { End(); }
  std::string name() const override { return "elements"; }
  std::string promise() const override { return "every acknowledged one is there once, and no other"; }
  int clients() const override { return kAdders; }

  absl::Status Start() override {
    const auto client = Connect();
    const auto root = client->Create(kElements, "");
    if (!root.ok()) return absl::UnavailableError(root.error().ToString());
    for (int i = 1; i <= kAdders; ++i) threads_.emplace_back([this, i] { i % 2 == 0 ? ByLibrary(i) : ByZooKeeper(i); });
    return absl::OkStatus();
  }

  absl::Status Stop() override {
    End();
    const auto client = Connect();
    client::ListOptions options;
    options.with_data = true;
    const auto listed = client->ListAll(
        kElements, options,
        [this](client::Listing& page) {
          for (const client::ListEntry& entry : page.entries) seen_.there.push_back(entry.data.value_or("null"));
          return true;
        },
        client::ReadStrength::kLinearizable);
    return listed.ok() ? absl::OkStatus() : absl::UnavailableError(listed.error().ToString());
  }

  std::string Judge() override { return JudgeElements(seen_); }
  std::string History() const override {
    return absl::StrCat("acknowledged ", absl::StrJoin(seen_.acknowledged, " "), "\nunknown ",
                        absl::StrJoin(seen_.unknown, " "), "\nthere ", absl::StrJoin(seen_.there, " "), "\n");
  }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  std::unique_ptr<client::BlockingClient> Connect() const {
    client::ClientOptions options;
    options.servers = absl::StrJoin(options_.grpc, ",");
    options.tls_context = options_.tls;
    options.session_timeout = options_.session_timeout;
    options.request_timeout = absl::Seconds(5);
    auto client = client::BlockingClient::Create(std::move(options));
    SYNOD_CHECK(client.ok()) << client.status();
    return *std::move(client);
  }

  void ByLibrary(int number) {
    auto client = Connect();
    Run(number, [&](const std::string& element) {
      const auto created =
          client->Create(absl::StrCat(kElements, "/e-"), element, client::CreateMode::kPersistentSequential);
      if (created.ok()) return Added::kYes;
      const client::ErrorCode code = created.error().code;
      if (code == client::ErrorCode::kSessionExpired || code == client::ErrorCode::kClosed) client = Connect();
      return created.error().effect == client::Effect::kNotDone ? Added::kNo : Added::kUnknown;
    });
  }

  void ByZooKeeper(int number) {
    ZooKeeperClient client(options_, static_cast<size_t>(number));
    Run(number, [&](const std::string& element) {
      constexpr int32_t kSequential = 2;
      const ZooKeeperResult created = client.Create(absl::StrCat(kElements, "/e-"), element, kSequential);
      if (created == ZooKeeperResult::kOk) return Added::kYes;
      const bool refused = created == ZooKeeperResult::kNotSent || created == ZooKeeperResult::kSessionExpired;
      return refused ? Added::kNo : Added::kUnknown;
    });
  }

  template <typename Add>
  void Run(int number, Add add) {
    for (int step = 0; !stopping_; ++step) {
      const std::string element = absl::StrCat(number, ".", step);
      const int64_t invoked = CampaignNow();
      const Added added = add(element);
      if (added != Added::kNo) log_.Add(number, {invoked, CampaignNow(), true, added == Added::kYes});
      if (added != Added::kNo) {
        std::lock_guard lock(mutex_);
        (added == Added::kYes ? seen_.acknowledged : seen_.unknown).insert(element);
      }
      absl::SleepFor(kBetweenElements);
    }
  }

  const LoadOptions options_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  ElementsSeen seen_;  // guarded by mutex_ until Stop
};

}  // namespace

std::unique_ptr<Load> ElementsLoad(const LoadOptions& options) { return std::make_unique<Elements>(options); }

}  // namespace synod::testing
