// A Store that refuses every write while /cluster/id is missing or names another cluster (B9). A broker must not
// rebuild parts of a tree that an operator is about to restore, nor write into another cluster's tree.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::cluster {

// Loop thread only.
class GuardedStore final : public Store {
 public:
  // All must outlive it.
  GuardedStore(Store* store, const ClusterImage* image, Executor* loop) : store_(store), image_(image), loop_(loop) {}

  // A refused write ends with kNotDone.
  void Commit(std::vector<Write> writes, absl::AnyInvocable<void(WriteOutcome)> done) override;
  void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) override {
    store_->Read(std::move(paths), std::move(done));
  }
  void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) override {
    store_->List(std::move(path), with_data, std::move(done));
  }

 private:
  Store* const store_;
  const ClusterImage* const image_;
  Executor* const loop_;
  TaskScope scope_;
};

}  // namespace synod::broker::cluster
