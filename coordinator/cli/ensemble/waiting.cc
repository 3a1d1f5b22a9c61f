#include "coordinator/cli/ensemble/waiting.h"

#include <algorithm>
#include <optional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {

int WaitForServer(Environment& env, const std::string& subject, const std::string& state, const std::string& limit,
                  const WaitObstacle& obstacle) {
  const std::optional<absl::Duration> wait = ParseTime(limit);
  if (!wait.has_value()) return env.UsageError("--wait: " + NotATime(limit));
  Interrupts interrupts;
  const absl::Duration start = client::MonotonicNow();
  absl::Duration next_notice = absl::Seconds(3);
  for (absl::Duration poll = absl::Milliseconds(50);; poll = std::min(poll * 1.5, absl::Seconds(1))) {
    const absl::StatusOr<std::string> answer = obstacle(interrupts);
    if (interrupts.interrupted()) break;
    if (!answer.ok() && !absl::IsUnavailable(answer.status())) return env.Fail(answer.status());
    const absl::Duration waited = client::MonotonicNow() - start;
    if (answer.ok() && answer->empty()) {
      env.io.out << (env.settings.json ? JsonText({{"waited_ms", absl::ToInt64Milliseconds(waited)}})
                                       : absl::StrCat("OK: ", subject, " is ", state, "."))
                 << std::endl;
      return kExitOk;
    }
    const std::string why = answer.ok() ? *answer : std::string(answer.status().message());
    if (waited >= *wait) {
      return env.Fail(
          absl::UnavailableError(absl::StrCat(subject, " is not ", state, " after ", absl::FormatDuration(*wait), ": ",
                                              why, "; see its log and `synod health`")));
    }
    if (waited >= next_notice) {
      env.Notice(absl::StrCat("waiting for ", subject, ": ", why));
      next_notice = waited + absl::Seconds(15);
    }
    if (!interrupts.WaitFor(std::min(poll, *wait - waited))) break;
  }
  return env.Interrupted(absl::StrCat(subject, " may not be ", state, " yet"));
}

}  // namespace synod::cli
