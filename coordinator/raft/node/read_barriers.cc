#include "coordinator/raft/node/read_barriers.h"

#include <utility>

#include "coordinator/base/check.h"

namespace synod::node {

void ReadBarriers::Add(uint64_t read_id, Callback done) {
  const bool added = unconfirmed_.emplace(read_id, std::move(done)).second;
  SYNOD_CHECK(added) << "read id " << read_id << " is in use";
}

void ReadBarriers::OnReadIndex(const consensus::ReadReady& answer) {
  const auto it = unconfirmed_.find(answer.id);
  if (it == unconfirmed_.end()) return;
  Callback done = std::move(it->second);
  unconfirmed_.erase(it);
  if (answer.failed) {
    done(false);
  } else {
    confirmed_.emplace(answer.index, std::move(done));
  }
}

void ReadBarriers::OnApplied(LogIndex applied) {
  while (!confirmed_.empty() && confirmed_.begin()->first <= applied) {
    Callback done = std::move(confirmed_.begin()->second);
    confirmed_.erase(confirmed_.begin());
    done(true);
  }
}

void ReadBarriers::FailUnconfirmed() {
  for (auto& [id, done] : std::exchange(unconfirmed_, {})) done(false);
}

}  // namespace synod::node
