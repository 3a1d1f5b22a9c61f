// Sessions that make an ephemeral, live for a while, and end in order or without a word. Every third one is of
// ZooKeeper's protocol.
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/client/blocking.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/zookeeper_client.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

constexpr char kEphemerals[] = "/ephemerals";
constexpr int kOwners = 3;
constexpr int kLooks = 20;  // of one session's life
constexpr absl::Duration kBetweenLooks = absl::Milliseconds(10);

class EphemeralNodes final : public Load {
 public:
  explicit EphemeralNodes(const LoadOptions& options) : options_(options) {}
  ~EphemeralNodes() override { End(); }
  std::string name() const override { return "ephemerals"; }
  std::string promise() const override { return "there while their session was held, gone after its end"; }
  int clients() const override { return kOwners; }

  absl::Status Start() override {
    observer_ = Connect(/*session=*/false);
    const auto root = observer_->Create(kEphemerals, "");
    if (!root.ok()) return absl::UnavailableError(root.error().ToString());
    for (int i = 1; i <= kOwners; ++i) threads_.emplace_back([this, i] { Run(i); });
    return absl::OkStatus();
  }

  absl::Status Stop() override {
    End();
    // Sessions that ended without a word expire.
    Eventually([this] {
      const auto left = observer_->GetChildren(kEphemerals, false, client::ReadStrength::kLinearizable);
      if (left.ok()) left_ = left->names;
      return left.ok() && left_.empty();
    });
    return absl::OkStatus();
  }

  std::string Judge() override {
    std::string wrong = wrong_;
    if (!left_.empty()) absl::StrAppend(&wrong, "still there without a session: ", absl::StrJoin(left_, " "), "\n");
    return wrong;
  }
  std::string History() const override { return history_; }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  std::unique_ptr<client::BlockingClient> Connect(bool session) const {
    client::ClientOptions options;
    options.servers = absl::StrJoin(options_.grpc, ",");
    options.tls_context = options_.tls;
    options.session = session;
    options.session_timeout = options_.session_timeout;
    options.request_timeout = absl::Seconds(5);
    auto client = client::BlockingClient::Create(std::move(options));
    SYNOD_CHECK(client.ok()) << client.status();
    return *std::move(client);
  }

  void Run(int number) {
    for (int life = 0; !stopping_; ++life) {
      const std::string path = absl::StrCat(kEphemerals, "/", number, "-", life);
      life % 3 == 0 ? LiveByZooKeeper(number, path, life % 2 == 0) : Live(number, path, life % 2 == 0);
    }
  }

  void Live(int number, const std::string& path, bool in_order) {
    const auto owner = Connect(/*session=*/true);
    int64_t invoked = CampaignNow();
    const auto created = owner->Create(path, "", client::CreateMode::kEphemeral);
    if (!created.ok()) return;
    log_.Add(number, {invoked, CampaignNow(), true, true});
    const int64_t session = owner->async().session_id();
    Note(absl::StrCat(CampaignNow(), " created ", path, " by session ", session));
    for (int look = 0; look < kLooks && !stopping_; ++look) {
      const bool held = owner->async().HoldsSession();
      const auto found = observer_->Exists(path, client::ReadStrength::kLinearizable);
      // Held before and after: held all the time between, if the session is the same.
      if (held && found.ok() && owner->async().HoldsSession()) {
        if (!found->stat) Wrong(absl::StrCat(path, " is gone, and session ", session, " is held"));
        if (found->stat && found->stat->ephemeral_owner != session) Wrong(absl::StrCat(path, " has another owner"));
      }
      absl::SleepFor(kBetweenLooks);
    }
    if (!in_order) return;
    invoked = CampaignNow();
    if (!owner->Close().ok()) return;
    Closed(number, path, invoked);
  }

  void LiveByZooKeeper(int number, const std::string& path, bool in_order) {
    constexpr int32_t kEphemeral = 1;
    ZooKeeperClient owner(options_, static_cast<size_t>(number));
    int64_t invoked = CampaignNow();
    if (owner.Create(path, "", kEphemeral) != ZooKeeperResult::kOk) return;
    log_.Add(number, {invoked, CampaignNow(), true, true});
    Note(absl::StrCat(CampaignNow(), " created ", path, " by ZooKeeper's protocol"));
    for (int look = 0; look < kLooks && !stopping_; ++look) {
      ZooKeeperClient::Node node;
      const ZooKeeperResult found = owner.Get(path, &node);
      if (found == ZooKeeperResult::kSessionExpired) return;
      // Who is answered once more had a session all the time.
      if (found == ZooKeeperResult::kNoNode && owner.Get(path, &node) == ZooKeeperResult::kNoNode)
        Wrong(absl::StrCat(path, " is gone, and its session is served"));
      absl::SleepFor(kBetweenLooks);
    }
    if (!in_order) return;
    invoked = CampaignNow();
    if (owner.Close() == ZooKeeperResult::kOk) Closed(number, path, invoked);
  }

  // A session's end was acknowledged.
  void Closed(int number, const std::string& path, int64_t invoked) {
    log_.Add(number, {invoked, CampaignNow(), true, true});
    Note(absl::StrCat(CampaignNow(), " closed the session of ", path));
    const auto after = observer_->Exists(path, client::ReadStrength::kLinearizable);
    if (after.ok() && after->stat) Wrong(absl::StrCat(path, " is there after its session was closed"));
  }

  void Note(const std::string& line) {
    std::lock_guard lock(mutex_);
    absl::StrAppend(&history_, line, "\n");
  }
  void Wrong(const std::string& what) {
    std::lock_guard lock(mutex_);
    absl::StrAppend(&wrong_, what, "\n");
  }

  const LoadOptions options_;
  std::unique_ptr<client::BlockingClient> observer_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // guards what follows, until Stop
  std::string wrong_;
  std::string history_;
  std::vector<std::string> left_;
};

}  // namespace

std::unique_ptr<Load> EphemeralLoad(const LoadOptions& options) { return std::make_unique<EphemeralNodes>(options); }

}  // namespace synod::testing
