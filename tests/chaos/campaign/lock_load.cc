// Several sessions that want one lock, each for a moment.
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/recipes/lock.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/load.h"

namespace synod::testing {
namespace {

constexpr int kContenders = 4;
constexpr absl::Duration kHeldFor = absl::Milliseconds(5);

class Locks final : public Load {
 public:
  explicit Locks(const LoadOptions& options) : options_(options) {}
  ~Locks() override { End(); }
  std::string name() const override { return "lock"; }
  std::string promise() const override { return "no two held it at one time, and tokens rose"; }

  int clients() const override { return kContenders; }
  absl::Status Start() override {
    for (int i = 1; i <= kContenders; ++i) {
      client::ClientOptions options;
      options.servers = absl::StrJoin(options_.grpc, ",");
      options.tls_context = options_.tls;
      options.session_timeout = options_.session_timeout;
      auto session = recipes::Session::Create(std::move(options));
      if (!session.ok()) return session.status();
      threads_.emplace_back(
          [this, i, session = std::shared_ptr<recipes::Session>(*std::move(session))] { Contend(i, session.get()); });
    }
    return absl::OkStatus();
  }
  absl::Status Stop() override {
    End();
    return absl::OkStatus();
  }
  std::string Judge() override { return JudgeTenures(tenures_); }
  std::string History() const override {
    std::string text = "# client token held-from held-until\n";
    for (const Tenure& t : tenures_) absl::StrAppend(&text, t.holder, " ", t.token, " ", t.from, " ", t.until, "\n");
    return text;
  }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  void Contend(int number, recipes::Session* session) {
    recipes::Lock lock(session, "/lock");
    while (!stopping_) {
      const int64_t invoked = CampaignNow();
      // A limit, so that the end of the campaign is heard of.
      const client::Result<int64_t> token = lock.Acquire(absl::Seconds(2));
      if (!token.ok()) continue;
      Tenure tenure{*token, 0, 0, number};
      log_.Add(number, {invoked, CampaignNow(), true, true});
      // Held at this look and at the first one means: at every moment between them.
      for (const absl::Time end = absl::Now() + kHeldFor; absl::Now() < end;) {
        const int64_t before = CampaignNow();
        if (!lock.held()) break;
        if (tenure.from == 0) {
          tenure.from = CampaignNow();
        } else {
          tenure.until = before;
        }
        absl::SleepFor(absl::Milliseconds(1));
      }
      lock.Release();
      if (tenure.until == 0) continue;  // lost before the second look
      std::lock_guard guard(mutex_);
      tenures_.push_back(tenure);
    }
  }

  const LoadOptions options_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::vector<Tenure> tenures_;  // guarded by mutex_ until Stop
};

}  // namespace

std::unique_ptr<Load> LockLoad(const LoadOptions& options) { return std::make_unique<Locks>(options); }

}  // namespace synod::testing
