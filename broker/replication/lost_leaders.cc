#include "broker/replication/lost_leaders.h"

#include <utility>

namespace synod::broker::replication {

void LostLeaders::Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
                        absl::AnyInvocable<void(Answer)> done) {
  source_->Fetch(leader, request, timeout, scope_.Bind([this, leader, done = std::move(done)](Answer answer) mutable {
    if (answer.ok()) {
      failing_.erase(leader);
      Unlist(leader);
    } else if (failing_.insert(leader).second) {
      listed_.insert(leader);
      loop_->PostAfter(kListedFor, scope_.Bind([this, leader] { Unlist(leader); }));
    }
    done(std::move(answer));
  }));
}

void LostLeaders::Unlist(BrokerId leader) {
  if (listed_.erase(leader) > 0) on_removed_();
}

}  // namespace synod::broker::replication
