// Where the log's syncs run: beside the loop in a server, after a delay in the simulator.
#pragma once

#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace synod::storage {

class SyncRunner {
 public:
  virtual ~SyncRunner() = default;
  // Runs `work` outside the loop, and then `done` with its result on the loop, never inside this call. Both may be
  // dropped without running when the server ends.
  virtual void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Runs all of `works`, and then `done` with the first error. A runner that has several threads lets them overlap: one
  // flush of the disk then serves many files (SyncPool).
  virtual void RunAll(std::vector<absl::AnyInvocable<absl::Status()>> works,
                      absl::AnyInvocable<void(absl::Status)> done) {
    auto in_turn = [works = std::move(works)]() mutable {
      for (absl::AnyInvocable<absl::Status()>& work : works) {
        if (absl::Status status = work(); !status.ok()) return status;
      }
      return absl::OkStatus();
    };
    Run(std::move(in_turn), std::move(done));
  }
};

}  // namespace synod::storage
