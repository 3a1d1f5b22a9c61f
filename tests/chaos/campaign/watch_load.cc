// Clients that change a subtree, and three who watch it: a Watch stream, a persistent watch of a session, and one of
// ZooKeeper's protocol.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/client/blocking.h"
#include "coordinator/client/follow.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/zookeeper_watcher.h"
#include "tests/chaos/change_workload.h"
#include "tests/chaos/seen.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

constexpr int kChangers = 3;
constexpr absl::Duration kBetweenChanges = absl::Milliseconds(4);

class Watches final : public Load {
 public:
  explicit Watches(const LoadOptions& options)
      : options_(options), began_(kChangers), by_zookeeper_(options, "/changes") {
    ChangeWorkloadOptions load;
    load.servers = options.grpc;
    load.tls = options.tls;
    load.clients = kChangers;
    load.seed = options.seed;
    load.after_step = [this](int client) { EndStep(client, &log_, /*acknowledged=*/true); };
    load.after_disk_refusal = [this](int client) { EndStep(client, options_.disk_refusals, /*acknowledged=*/false); };
    changes_ = std::make_unique<ChangeWorkload>(std::move(load));
  }
  std::string name() const override { return "watches"; }
  std::string promise() const override {
    return "a stream, a session and ZooKeeper's client saw every change once, in order";
  }
  int clients() const override { return kChangers; }

  absl::Status Start() override {
    client::FollowOptions stream;
    stream.servers = absl::StrJoin(options_.grpc, ",");
    stream.tls_context = options_.tls;
    stream.path = "/changes";
    stream.recursive = true;
    stream.after = client::Cursor{0};
    client::FollowCallbacks callbacks;
    callbacks.on_events = [this](std::vector<client::FollowEvent> events, client::Cursor) {
      for (const client::FollowEvent& event : events) by_stream_.Add(event);
    };
    callbacks.on_lost = [this](client::Cursor) { by_stream_.Add({.type = client::WatchEvent::Type::kEventsLost}); };
    auto follow = client::Follow::Start(std::move(stream), std::move(callbacks));
    if (!follow.ok()) return follow.status();
    follow_ = *std::move(follow);

    client::ClientOptions session;
    session.servers = absl::StrJoin(options_.grpc, ",");
    session.tls_context = options_.tls;
    // As long as those of the changing clients: no fault lasts so long.
    session.session_timeout = absl::Seconds(30);
    auto watcher = client::BlockingClient::Create(std::move(session));
    if (!watcher.ok()) return watcher.status();
    watcher_ = *std::move(watcher);
    const auto added = watcher_->AddWatch("/changes", client::PersistentWatchKind::kPersistentRecursive,
                                          [this](const client::WatchEvent& event) { by_session_.Add(event); });
    if (!added.ok()) return absl::UnavailableError(added.error().ToString());
    by_zookeeper_.Start();
    for (int64_t& began : began_) began = CampaignNow();
    return changes_->Start();
  }

  absl::Status Stop() override {
    const absl::Status stopped = changes_->Stop();
    by_zookeeper_.Stop();
    if (!stopped.ok()) return stopped;
    const int64_t last = changes_->changes().back().zxid;
    Eventually([&] { return by_stream_.UpTo(last) && by_session_.UpTo(last); });
    return absl::OkStatus();
  }

  std::string Judge() override {
    std::string wrong;
    for (const auto& [who, seen] : {std::pair("stream", &by_stream_), std::pair("session", &by_session_)}) {
      const std::string difference = seen->Compare(changes_->changes());
      if (!difference.empty()) absl::StrAppend(&wrong, "the ", who, ": ", difference, "\n");
    }
    return wrong + by_zookeeper_.Compare(changes_->changes());
  }
  std::string History() const override {
    std::string text = "# acknowledged changes: zxid type path\n";
    for (const auto& change : changes_->changes()) {
      absl::StrAppend(&text, change.zxid, " ", static_cast<int>(change.type), " ", change.path, "\n");
    }
    return text;
  }

 private:
  void EndStep(int client, OperationLog* log, bool acknowledged) {
    int64_t& began = began_[static_cast<size_t>(client)];
    log->Add(client, {began, CampaignNow(), true, acknowledged});
    absl::SleepFor(kBetweenChanges);
    began = CampaignNow();
  }

  const LoadOptions options_;
  std::vector<int64_t> began_;  // each by its client's thread
  Seen by_stream_;
  Seen by_session_;
  ZooKeeperWatcher by_zookeeper_;
  std::unique_ptr<ChangeWorkload> changes_;
  std::unique_ptr<client::BlockingClient> watcher_;
  std::unique_ptr<client::Follow> follow_;
};

}  // namespace

std::unique_ptr<Load> WatchLoad(const LoadOptions& options) { return std::make_unique<Watches>(options); }

}  // namespace synod::testing
