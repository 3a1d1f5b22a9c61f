#include "broker/controller/mandate.h"

#include <string>
#include <utility>

#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"

namespace synod::broker::controller {

using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

Mandate::Mandate(cluster::Store* store, Executor* executor, const Appointment& appointment,
                 std::function<void()> fenced)
    : store_(store), executor_(executor), appointment_(appointment), fenced_(std::move(fenced)) {}

void Mandate::Commit(std::vector<Write> writes, absl::AnyInvocable<void(const WriteOutcome&)> done) {
  SYNOD_CHECK_LE(writes.size(), kMaxWrites);
  if (!in_office_) return;
  writes.insert(writes.begin(), Write::Check(std::string(cluster::kControllerEpochPath), appointment_.epoch_version));
  auto answered = [this, done = std::move(done)](WriteOutcome outcome) mutable {
    if (!in_office_) return;
    if (outcome.result == WriteResult::kConflict && outcome.failed == 0) {
      in_office_ = false;
      // Not from here: it ends the duty whose callback this is.
      executor_->Post(scope_.Bind(fenced_));
      return;
    }
    --outcome.failed;
    if (!outcome.versions.empty()) outcome.versions.erase(outcome.versions.begin());
    done(outcome);
  };
  store_->Commit(std::move(writes), scope_.Bind(std::move(answered)));
}

void Mandate::List(std::string path, absl::AnyInvocable<void(const cluster::Store::Children&)> done) {
  store_->List(std::move(path), /*with_data=*/true,
               scope_.Bind([this, done = std::move(done)](const cluster::Store::Children& children) mutable {
                 if (in_office_) done(children);
               }));
}

void Mandate::After(absl::Duration delay, Task task) {
  executor_->PostAfter(delay, scope_.Bind([this, task = std::move(task)]() mutable {
    if (in_office_) std::move(task)();
  }));
}

}  // namespace synod::broker::controller
