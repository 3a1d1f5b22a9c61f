// Keeps a broker from using an ensemble that was rolled back, until a new history has begun there (K15).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/rollback_mark.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

class LogDirectories;

// A Store that holds all calls, at the start and after the loss of a session, until a linearizable read has shown that
// the ensemble has this broker's last mark. It writes that mark after changes, and stores it in the replica journals.
//
// If the mark is missing at the start, it begins a new history by rewriting /cluster/id. A broker that is running must
// restart first: zxids repeat after a rollback, and its parts remember zxids and versions of the lost history.
//
// Loop thread only.
class RollbackGuard final : public cluster::Store {
 public:
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    // The broker must close its logs and be built again. Called at most once; no call passes afterwards.
    std::function<void()> restart;
  };
  explicit RollbackGuard(Parts parts) : parts_(std::move(parts)) {}

  // Once, when the directories are open. Nothing may fill the image before `verified` has run.
  void Start(const LogDirectories* directories, Task verified);
  // Before the directories close. Calls still pass.
  void Stop() { stopped_ = true; }

  void OnImage(const cluster::ImageDelta& delta);
  // The session may have ended. `ended`: it has, and the calls that are held fail with it.
  void OnSessionLost(bool ended);

  // The ensemble does not serve a client that has seen a higher zxid (S9), so another client must ask. It reads paths()
  // after NewCheck, and passes the values and the zxid of that read. The result: the history is intact.
  using Check = absl::AnyInvocable<bool(const Values& values, int64_t zxid)>;
  std::vector<std::string> paths() const;
  Check NewCheck();

  // The outcome of a write that takes producer ids is delayed until a mark that covers it is on a disk.
  void Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done) override;
  void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) override;
  void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) override;

 private:
  // Runs a call that was held, or with `false` makes it fail.
  using Held = absl::AnyInvocable<void(bool send)>;

  void Hold(Held call);
  void Release(bool send);

  void Verify();
  void VerifyLater();
  void OnRead(const cluster::RollbackMark& known, const Values& values);
  // nullopt: /cluster/id is missing or another cluster's, which B9 deals with.
  std::optional<cluster::HistoryName> HistoryIn(const Values& values) const;
  // Why a running broker cannot continue in `history`; null: it can.
  static const char* ReasonToRestart(const cluster::RollbackMark& known, const cluster::HistoryName& history,
                                     const std::optional<cluster::Value>& mark_znode);
  void Restart(const char* reason);
  void BeginHistory(const cluster::Value& cluster_id);

  bool CanMark() const;
  void MarkSoon();
  void CommitWithMark(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done);
  // Stores known_. `saved` runs when one directory has synced it, or after a time limit.
  void Save(Task saved);
  void OnSaved(int64_t number);

  const Parts parts_;
  const LogDirectories* directories_ = nullptr;  // null before Start
  Task verified_;
  cluster::RollbackMark known_;
  int64_t seen_zxid_ = 0;      // the highest of the image and of this broker's writes
  int64_t image_history_ = 0;  // ImageHistory::id at the last OnImage
  bool running_ = false;       // `verified` has run
  bool open_ = false;          // calls pass
  bool restarting_ = false;
  bool stopped_ = false;
  bool mark_due_ = false;
  bool mark_exists_ = false;
  uint64_t attempt_ = 0;  // answers to earlier ones are void
  std::vector<Held> held_;
  std::map<int64_t, Task> saving_;  // by the number of the mark
  TaskScope scope_;
};

}  // namespace synod::broker::replication
