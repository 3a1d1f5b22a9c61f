#include "broker/cluster/guarded_store.h"

#include "absl/strings/str_cat.h"

namespace synod::broker::cluster {

void GuardedStore::Commit(std::vector<Write> writes, absl::AnyInvocable<void(WriteOutcome)> done) {
  if (!image_->cluster_id_lost()) return store_->Commit(std::move(writes), std::move(done));
  WriteOutcome refused;
  refused.result = WriteResult::kNotDone;
  refused.message = absl::StrCat("/cluster/id does not hold this broker's cluster id ", image_->expected_cluster_id());
  loop_->Post(
      scope_.Bind([refused = std::move(refused), done = std::move(done)]() mutable { done(std::move(refused)); }));
}

}  // namespace synod::broker::cluster
