// A running mirror with its output: a progress line on a terminal, otherwise periodic lines or JSON.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/cli/environment.h"
#include "coordinator/migration/convert/findings.h"
#include "coordinator/migration/mirror/mirror.h"

namespace synod::cli {

// One thread. The methods that return a status return Cancelled after Ctrl-C.
class MigrateRun {
 public:
  using Limits = std::function<migration::TargetLimits()>;

  // It sets `notice` and `admit` of the options.
  MigrateRun(Environment* env, mirror::MirrorOptions options, mirror::Target* target, Limits limits,
             absl::Duration report_every, Interrupts* interrupts);
  ~MigrateRun() { Wipe(); }
  MigrateRun(const MigrateRun&) = delete;

  mirror::Mirror& mirror() { return mirror_; }
  Interrupts& interrupts() { return interrupts_; }

  // Mirror::Step, and the progress display.
  absl::Status Step(absl::Duration wait);
  // Sends until Mirror::stored(), however long Synod takes.
  absl::Status Flush();
  // Steps until it is attached and Synod has committed what had been received by then.
  absl::Status CatchUp();

  // One line of output. A period is added if the sentence has no final punctuation.
  void Say(std::string_view sentence);
  // Each kind of finding is shown once.
  void Report(const std::vector<migration::Finding>& findings);
  // Also the mirror's notices. It is off during the cut-over, which expects to lose the source's leader.
  void ShowProgress(bool on);
  // Prints the error; returns the exit code.
  int Fail(const absl::Status& status);

 private:
  mirror::MirrorOptions WithHooks(mirror::MirrorOptions options);
  absl::Status AfterStep(absl::Status status);
  void Show();
  void Wipe();

  Environment& env_;
  Interrupts& interrupts_;
  const Limits limits_;
  const absl::Duration report_every_;
  const SystemClock clock_{};
  std::set<std::string> reported_;
  bool show_ = true;
  bool drawn_ = false;
  std::string_view shown_state_;
  absl::Duration next_show_;
  mirror::Mirror mirror_;
};

}  // namespace synod::cli
