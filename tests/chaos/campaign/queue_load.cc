// Clients that put numbered items into a queue, and others that take and complete them; now and then one of those dies
// with an item in its hands.
#include <algorithm>
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/client/blocking.h"
#include "coordinator/recipes/queue.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/load.h"

namespace synod::testing {
namespace {

constexpr char kQueue[] = "/queue";
constexpr int kPutters = 2, kTakers = 3;
constexpr int kTakesOfALife = 100;
// Putters wait for takers beyond it, and takers for putters at its end: both happen.
constexpr int kBacklog = 50;
constexpr absl::Duration kBetweenPuts = absl::Milliseconds(5);
// A take has a limit so that the taker notices the end of the campaign. It grows after each failure: a taker that
// times out loses its place in line, and on a slow machine could never reach the front.
constexpr absl::Duration kShortestTake = absl::Seconds(2), kLongestTake = absl::Seconds(16);

class WorkQueue final : public Load {
 public:
  explicit WorkQueue(const LoadOptions& options) : options_(options) {}
  ~WorkQueue() override { End(); }
  std::string name() const override { return "queue"; }
  std::string promise() const override { return "nothing was lost or completed twice, and all was taken in order"; }
  int clients() const override { return kPutters + kTakers; }

  absl::Status Start() override {
    for (int i = 1; i <= kPutters; ++i) threads_.emplace_back([this, i] { Put(i); });
    for (int i = 1; i <= kTakers; ++i) threads_.emplace_back([this, i] { Take(i); });
    return absl::OkStatus();
  }

  absl::Status Stop() override {
    End();
    client::ClientOptions options;
    options.servers = absl::StrJoin(options_.grpc, ",");
    options.tls_context = options_.tls;
    options.session = false;
    const auto client = client::BlockingClient::Create(std::move(options));
    if (!client.ok()) return client.status();
    client::ListOptions page;
    page.with_data = true;
    const auto listed = (*client)->ListAll(
        absl::StrCat(kQueue, "/items"), page,
        [this](client::Listing& items) {
          for (const client::ListEntry& item : items.entries) seen_.left.push_back(item.data.value_or(""));
          return true;
        },
        client::ReadStrength::kLinearizable);
    return listed.ok() ? absl::OkStatus() : absl::UnavailableError(listed.error().ToString());
  }

  std::string Judge() override { return JudgeQueue(seen_); }
  std::string History() const override {
    std::string text = "# taker, item, claim, and whether it completed it\n";
    for (const QueueTake& take : seen_.takes) {
      constexpr const char* kOutcomes[] = {"no", "perhaps", "yes"};
      absl::StrAppend(&text, take.taker, " ", take.item, " ", take.claim, " ",
                      kOutcomes[static_cast<size_t>(take.completed)], "\n");
    }
    return absl::StrCat(text, "put ", absl::StrJoin(seen_.put, " "), "\nperhaps put ",
                        absl::StrJoin(seen_.unknown, " "), "\nleft ", absl::StrJoin(seen_.left, " "),
                        "\ntakes that failed ", seen_.failed_takes, "\n");
  }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  std::unique_ptr<recipes::Session> Connect() const {
    client::ClientOptions options;
    options.servers = absl::StrJoin(options_.grpc, ",");
    options.tls_context = options_.tls;
    options.session_timeout = options_.session_timeout;
    auto session = recipes::Session::Create(std::move(options));
    SYNOD_CHECK(session.ok()) << session.status();
    return *std::move(session);
  }

  void Put(int number) {
    const auto session = Connect();
    recipes::Queue queue(session.get(), kQueue);
    for (int step = 0; !stopping_; absl::SleepFor(kBetweenPuts)) {
      if (waiting_ > kBacklog) continue;
      const std::string item = absl::StrCat(number, ".", step++);
      const int64_t invoked = CampaignNow();
      const auto id = queue.Put(item);
      const bool unknown = !id.ok() && id.error().effect == client::Effect::kMayHaveBeenDone;
      if (!id.ok() && !unknown) continue;
      log_.Add(number, {invoked, CampaignNow(), true, id.ok()});
      ++waiting_;
      std::lock_guard lock(mutex_);
      (unknown ? seen_.unknown : seen_.put).insert(item);
    }
  }

  void Take(int number) {
    std::unique_ptr<recipes::Session> session;
    absl::Duration limit = kShortestTake;
    for (int step = 0; !stopping_; ++step) {
      // Whoever had a session before died with what it held.
      if (step % kTakesOfALife == 0) session = Connect();
      recipes::Queue queue(session.get(), kQueue);
      const int64_t invoked = CampaignNow();
      const auto item = queue.Take(limit);
      limit = item.ok() ? kShortestTake : std::min(2 * limit, kLongestTake);
      if (!item.ok()) {
        std::lock_guard lock(mutex_);
        ++seen_.failed_takes;
        continue;
      }
      QueueTake take{number, item->data.value_or(""), item->claim, QueueTake::kNo};
      if (step % kTakesOfALife != kTakesOfALife - 1) {
        const auto completed = queue.Complete(*item);
        const bool perhaps = !completed.ok() && completed.error().effect == client::Effect::kMayHaveBeenDone;
        take.completed = completed.ok() ? QueueTake::kYes : perhaps ? QueueTake::kPerhaps : QueueTake::kNo;
        if (completed.ok() || perhaps) log_.Add(kPutters + number, {invoked, CampaignNow(), true, completed.ok()});
      }
      if (take.completed != QueueTake::kNo) --waiting_;
      std::lock_guard lock(mutex_);
      seen_.takes.push_back(std::move(take));
    }
  }

  const LoadOptions options_;
  std::atomic<bool> stopping_ = false;
  std::atomic<int> waiting_ = 0;  // items, about
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  QueueSeen seen_;  // guarded by mutex_ until Stop
};

}  // namespace

std::unique_ptr<Load> QueueLoad(const LoadOptions& options) { return std::make_unique<WorkQueue>(options); }

}  // namespace synod::testing
