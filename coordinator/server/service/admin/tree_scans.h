// The long reads of Inspection: largest subtrees, search by name and latest changes.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/service/admin/inspection.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::service {

// Runs one slice of one scan per turn of the loop. A scan keeps only paths and cursors between slices, so the state may
// change or be replaced meanwhile. While the state is unloaded (D9), no scan starts, and those that run are paused.
class TreeScans {
 public:
  class Scan {
   public:
    virtual ~Scan() = default;
    // Returns whether more remains.
    virtual bool RunSlice(const statemachine::StateMachine& state) = 0;
    virtual void Finish() = 0;
  };
  struct Dependencies {
    Executor& loop;
    const statemachine::StateMachine& state;
    const TaskScope& scope;
  };
  explicit TreeScans(const Dependencies& deps) : deps_(deps) {}

  // As in Inspection.
  bool LargestSubtrees(access::IdentitySet who, std::string path, SubtreeOrder order, size_t limit,
                       absl::AnyInvocable<void(SubtreeList)> done);
  bool Search(access::IdentitySet who, SearchRequest request, absl::AnyInvocable<void(SearchResult)> done);
  bool LatestChanges(access::IdentitySet who, std::string path, size_t limit,
                     absl::AnyInvocable<void(ChangeList)> done);
  void OnInstalled() { PostSlice(); }
  void Stop();

 private:
  bool Start(std::unique_ptr<Scan> scan);
  void PostSlice();
  void RunSlice();

  const Dependencies deps_;
  std::deque<std::unique_ptr<Scan>> scans_;  // in turn
  bool posted_ = false;
  bool stopped_ = false;
};

}  // namespace synod::service
