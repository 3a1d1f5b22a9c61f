// The ensemble as brokers see it, in memory and on the executor of a test or simulator: a linearizable tree, and
// clients each with a session, a Store and a cluster image that follows. Messages take time, links break, sessions end,
// answers get lost; one seed replays it all.
//
//   TestExecutor loop;  ExecutorClock clock(&loop);
//   MemoryEnsemble ensemble(&loop, &clock, /*seed=*/1);
//   auto client = ensemble.NewClient();                       // one per broker; destroyed: the broker died
//   ClusterImage image;
//   client->Follow(&image, [&](const ImageDelta& delta) { controller.OnImage(delta); });
//   client->OnSession([&](SessionEvent event) { ... });
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"
#include "tests/support/memory_tree.h"
#include "tests/support/test_executor.h"

namespace synod::sim {

// The time of a TestExecutor.
class ExecutorClock final : public Clock {
 public:
  explicit ExecutorClock(const TestExecutor* executor) : executor_(executor) {}
  absl::Duration Monotonic() const override { return executor_->now(); }
  int64_t WallMillis() const override { return 1'700'000'000'000 + absl::ToInt64Milliseconds(executor_->now()); }

 private:
  const TestExecutor* const executor_;
};

enum class SessionEvent : uint8_t {
  kLost,  // out of reach for 2/3 of the session's timeout: roles end now (B7)
  kBack,  // the same session again
  kNew    // the old session ended, its ephemerals are gone; this is another
};

struct EnsembleOptions {
  // Of each message: a request, an answer, a change for an image. Order per client and direction is kept.
  absl::Duration delay_min = absl::Milliseconds(1);
  absl::Duration delay_max = absl::Milliseconds(1);
  absl::Duration session_timeout = absl::Seconds(3);
  absl::Duration disconnect_grace = absl::Milliseconds(100);  // from the death of a client to the end of its session
};

class MemoryEnsemble {
 public:
  class Client;
  using Options = EnsembleOptions;
  // Both must outlive it, and it all its clients. Tasks left on the executor do no harm after it is gone.
  MemoryEnsemble(Executor* executor, const Clock* clock, uint64_t seed, Options options = {});
  ~MemoryEnsemble();
  // What it is told arrives on `loop`, of its process; null: on the ensemble's executor.
  std::unique_ptr<Client> NewClient(Executor* loop = nullptr);

  // ---- as somebody who is not simulated: at once, without a session ----
  broker::cluster::WriteOutcome Commit(const std::vector<broker::cluster::Write>& writes);
  std::optional<broker::cluster::Value> Get(const std::string& path) const { return tree_.Get(path); }
  const MemoryTree& tree() const { return tree_; }
  // Continues with `tree`. All sessions end, and all images are filled again; observers are not told.
  void Restore(MemoryTree tree);
  // Sees every transaction when it has happened, before anybody hears of it: the place for invariants.
  using Observer = std::function<void(const MemoryTree::Changes&, int64_t zxid)>;
  void Observe(Observer observer) { observers_.push_back(std::move(observer)); }
  // For observers: the session of the last commit.
  int64_t writer() const { return writer_; }

  // Unless empty, the ensemble is full (L11) for those commits of clients that write below this path.
  std::string full_below;
  bool full_of_memory = false;  // instead of disk space: it also takes a write of the same size

 private:
  friend class Client;
  broker::cluster::WriteOutcome CommitAs(int64_t session, const std::vector<broker::cluster::Write>& writes);
  bool LacksRoomFor(const std::vector<broker::cluster::Write>& writes) const;
  // Tells observers and images of what was done.
  void Announce(MemoryTree::Changes changes);
  void EndSession(int64_t session);
  bool SessionLives(int64_t session) const { return sessions_.count(session) != 0; }
  absl::Duration Delay();

  Executor* const executor_;
  const Clock* const clock_;
  Random random_;
  const Options options_;
  MemoryTree tree_;
  std::map<int64_t, Client*> sessions_;  // null: the client is dead, the session not yet
  std::vector<Client*> clients_;         // in the order of their making
  std::vector<Observer> observers_;
  int64_t last_session_ = 0;
  int64_t writer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// Messages in one direction: in order, each after a delay of its own, none while it is held.
class MessageLine {
 public:
  MessageLine(Executor* executor, std::function<absl::Duration()> delay)
      : executor_(executor), delay_(std::move(delay)) {}
  void Send(Task message);
  void Hold(bool held);
  void Clear();

 private:
  struct State {
    std::deque<Task> messages;
    uint64_t due = 0;  // how many have had their delay
    bool held = false;
  };
  // One message, if one may arrive.
  static void Run(const std::weak_ptr<State>& line);

  Executor* const executor_;
  const std::function<absl::Duration()> delay_;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

class MemoryEnsemble::Client final : public broker::cluster::Store {
 public:
  // The process is gone: no callback runs any more; its session ends after the grace.
  ~Client() override;

  void Commit(std::vector<broker::cluster::Write> writes,
              absl::AnyInvocable<void(broker::cluster::WriteOutcome)> done) override;
  void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) override;
  void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) override;

  // Fills the image, then keeps it up to date; `moved` runs after each step. All znodes but those of groups and
  // transactions. Once per client.
  void Follow(broker::cluster::ClusterImage* image, std::function<void(const broker::cluster::ImageDelta&)> moved);
  void OnSession(std::function<void(SessionEvent)> on_session) { on_session_ = std::move(on_session); }
  int64_t session() const { return session_; }

  // ---- faults ----
  // Nothing gets through in either direction. Longer than the session's timeout: it ends, and the client learns so on
  // Heal.
  void Cut();
  void Heal();
  bool cut() const { return cut_; }
  // The ensemble ends the session now. What was sent and not answered is kMayBeDone: some of it may have been done.
  void Expire();
  // The image stands still though the Store works.
  void HoldImage(bool held);
  // One in so many commits ends with kMayBeDone, done or not, although the session lives (harsher than Store allows),
  // or with kNotDone. 0: none.
  uint32_t lose_one_in = 0;
  uint32_t refuse_one_in = 0;
  // One in so many changes is shown to the image twice.
  uint32_t repeat_one_in = 0;

 private:
  friend class MemoryEnsemble;
  Client(MemoryEnsemble* ensemble, Executor* loop);
  // Runs `execute` at the ensemble if the session still lives then, and brings the result back; `unanswered` if it ends
  // before.
  template <typename Result>
  void Call(std::function<Result()> execute, absl::AnyInvocable<void(Result)> done, Result unanswered);
  void Hear(const std::shared_ptr<const MemoryTree::Changes>& changes, int64_t zxid);
  void FillImage();
  void BeginSession();
  void Tell(SessionEvent event);
  void HoldLines();

  MemoryEnsemble* const ensemble_;
  Executor* const loop_;
  int64_t session_ = 0;
  MessageLine requests_;
  MessageLine answers_;
  MessageLine changes_;
  bool cut_ = false;
  uint64_t cuts_ = 0;
  bool lost_ = false;
  bool image_held_ = false;
  uint64_t last_call_ = 0;
  std::map<uint64_t, Task> open_;  // calls without an answer: how each ends if none comes
  broker::cluster::ClusterImage* image_ = nullptr;
  std::function<void(const broker::cluster::ImageDelta&)> moved_;
  std::function<void(SessionEvent)> on_session_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace synod::sim
