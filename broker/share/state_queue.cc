#include "broker/share/state_queue.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::broker::share {
namespace {

// Small enough that the ensemble applies a batch in about a millisecond.
constexpr size_t kBatchZnodes = 200;

}  // namespace

using cluster::WriteResult;

void StateQueue::Schedule(Lane* lane, void (StateQueue::*send)()) {
  if (std::exchange(lane->busy, true)) return;
  Task task = scope_.Bind([this, send] { (this->*send)(); });
  const absl::Duration wait = lane->next - clock_->Monotonic();
  if (wait > absl::ZeroDuration()) {
    loop_->PostAfter(wait, std::move(task));
  } else {
    loop_->Post(std::move(task));
  }
}

void StateQueue::Write(Update update) {
  updates_.push_back(std::move(update));
  Schedule(&write_lane_, &StateQueue::SendWrites);
}

void StateQueue::SendWrites() {
  std::vector<cluster::Write> writes;
  for (size_t bytes = 0; !updates_.empty() && writes.size() < kBatchZnodes && bytes < cluster::Store::kMaxBytes / 2;) {
    Update update = std::move(updates_.front());
    updates_.pop_front();
    std::optional<cluster::Write> write = update.make();
    if (!write) continue;
    bytes += write->path.size() + write->data.size();
    const bool grows = write->data.size() > update.stored_bytes;
    sent_.push_back({std::move(update), grows});
    writes.push_back(*std::move(write));
  }
  write_lane_.busy = !writes.empty();
  if (writes.empty()) return;
  write_lane_.next = clock_->Monotonic() + std::max(interval_, kTimePerZnode * static_cast<int64_t>(writes.size()));
  store_->Commit(std::move(writes),
                 scope_.Bind([this](const cluster::WriteOutcome& outcome) { FinishWrites(outcome); }));
}

// A write that conflicts, or that does not fit into a full ensemble, fails alone. The others are sent again.
void StateQueue::FinishWrites(const cluster::WriteOutcome& outcome) {
  std::vector<Sent> sent = std::exchange(sent_, {});
  const bool one_conflicts = outcome.result == WriteResult::kConflict && outcome.failed >= 0;
  const bool some_grow = outcome.no_room && std::ranges::any_of(sent, &Sent::grows);
  if (outcome.result == WriteResult::kDone) writes_ += sent.size();
  for (size_t i = sent.size(); i-- > 0;) {
    const bool blameless = one_conflicts ? i != static_cast<size_t>(outcome.failed) : some_grow && !sent[i].grows;
    if (blameless) {
      updates_.push_front(std::move(sent[i].update));
    } else {
      sent[i].update.done(outcome.result, outcome.result == WriteResult::kDone ? outcome.versions[i] : -1);
    }
  }
  write_lane_.busy = false;
  if (!updates_.empty()) Schedule(&write_lane_, &StateQueue::SendWrites);
}

void StateQueue::Read(std::string path, ReadDone done) {
  reads_.emplace_back(std::move(path), std::move(done));
  Schedule(&read_lane_, &StateQueue::SendReads);
}

void StateQueue::SendReads() {
  std::vector<std::string> paths;
  std::vector<ReadDone> callbacks;
  for (; !reads_.empty() && paths.size() < kBatchZnodes; reads_.pop_front()) {
    paths.push_back(std::move(reads_.front().first));
    callbacks.push_back(std::move(reads_.front().second));
  }
  read_lane_.next = clock_->Monotonic() + kTimePerZnode * static_cast<int64_t>(paths.size());
  store_->Read(std::move(paths),
               scope_.Bind([this, callbacks = std::move(callbacks)](const cluster::Store::Values& values) mutable {
                 for (size_t i = 0; i < callbacks.size(); ++i)
                   callbacks[i](values.has_value(), values && (*values)[i] ? &*(*values)[i] : nullptr);
                 read_lane_.busy = false;
                 if (!reads_.empty()) Schedule(&read_lane_, &StateQueue::SendReads);
               }));
}

void StateQueue::CheckInvariants() const {
  SYNOD_CHECK(write_lane_.busy || (updates_.empty() && sent_.empty())) << "writes wait, and nothing will send them";
  SYNOD_CHECK(read_lane_.busy || reads_.empty()) << "reads wait, and nothing will send them";
}

}  // namespace synod::broker::share
