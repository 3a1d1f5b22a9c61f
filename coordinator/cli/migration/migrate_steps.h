// The steps of the cut-over that only the operator can do: by a hook program, or by hand at a terminal.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/cli/environment.h"
#include "coordinator/migration/mirror/cutover_proof.h"

namespace synod::cli {

enum class CutoverStep : uint8_t {
  kPrepare,
  kCutClients,
  kFreezeFollowers,
  kStopServers,
  kAdmitClients,
  kThawFollowers,
  kRestoreClients,
};

struct CutoverHook {
  std::string program;  // empty: the operator does the steps
  absl::Duration timeout = absl::Seconds(60);
};

class CutoverSteps {
 public:
  using Say = std::function<void(std::string_view sentence)>;
  // Does the caller's other work for about the given time.
  using Meanwhile = std::function<void(absl::Duration)>;

  CutoverSteps(Environment* env, CutoverHook hook, Say say, Meanwhile meanwhile);

  bool by_hand() const { return hook_.program.empty(); }
  // OK only means that the step is said to be done. Ctrl-C ends a prompt with Cancelled, but never a hook, which would
  // leave its step half done.
  absl::Status Do(CutoverStep step, const mirror::SourceServers& servers);

 private:
  absl::Status RunHook(const char* name, const mirror::SourceServers& servers);
  absl::Status AwaitEnter();

  Environment& env_;
  const CutoverHook hook_;
  const Say say_;
  const Meanwhile meanwhile_;
};

}  // namespace synod::cli
