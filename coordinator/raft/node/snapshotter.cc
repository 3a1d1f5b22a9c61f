#include "coordinator/raft/node/snapshotter.h"

#include <utility>

#include "coordinator/base/check.h"

namespace synod::node {

void Snapshotter::Start(const consensus::Configuration& configuration,
                        absl::AnyInvocable<void(absl::StatusOr<Done>)> done) {
  SYNOD_CHECK(!running_) << "two snapshots at once";
  running_ = true;
  done_ = std::move(done);
  records_.clear();
  // Growing would move all records within one turn of the loop. The count leaves out replies and the event window.
  records_.reserve(state_machine_->changed_records() / 4 * 5);
  meta_ = state_machine_->CloseSnapshot();
  meta_.configuration = configuration;
  Step();
}

void Snapshotter::Step() {
  if (!state_machine_->WriteClosed(slice_, &records_)) {
    loop_->PostAfter(kPause, scope_.Bind([this] { Step(); }));
    return;
  }
  uint64_t count = records_.size();
  store_->Write(std::exchange(records_, {}), meta_, scope_.Bind([this, count](absl::Status status) {
    running_ = false;
    auto done = std::move(done_);
    if (!status.ok()) {
      state_machine_->AbandonSnapshot();
      done(std::move(status));
      return;
    }
    done(Done{meta_, count});
  }));
}

}  // namespace synod::node
