#include "coordinator/cli/waiting.h"

#include <algorithm>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/client/tls_relay.h"

namespace synod::cli {

absl::Status WaitUntilClear(Environment& env, const Wait& wait, const WaitObstacle& obstacle) {
  Interrupts interrupts;
  absl::Duration deadline = client::MonotonicNow() + wait.limit, tell_at = client::MonotonicNow() + wait.first_told;
  std::string why;
  for (absl::Duration pause = absl::Milliseconds(30); !env.interrupted();
       pause = std::min(pause * 1.5, wait.longest_pause)) {
    const absl::StatusOr<std::string> answer = obstacle(interrupts);
    if (answer.ok() && answer->empty()) return absl::OkStatus();
    if (env.interrupted()) break;
    const absl::Status& error = answer.status();
    const bool may_pass = answer.ok() || absl::IsUnavailable(error) || absl::IsAborted(error);
    if (!may_pass || absl::StartsWith(error.message(), client::kNoTlsMatch)) return error;
    const std::string earlier = std::exchange(why, answer.value_or(std::string(error.message())));
    const absl::Duration now = client::MonotonicNow();
    if (wait.limit_is_for_each_obstacle && answer.ok() && why != earlier) deadline = now + wait.limit;
    if (now >= deadline) return wait.overdue(why);
    if (now >= tell_at) {
      if (wait.bar != nullptr) wait.bar->Wipe();
      wait.tell != nullptr ? wait.tell(why) : env.Notice("waiting: " + why);
      tell_at = now + wait.told_every;
    }
    interrupts.WaitFor(std::min(pause, deadline - now));
  }
  return absl::CancelledError("interrupted");
}

int WaitForServer(Environment& env, const std::string& subject, const std::string& state, const std::string& limit,
                  const WaitObstacle& obstacle) {
  const std::optional<absl::Duration> time = ParseTime(limit);
  if (!time.has_value()) return env.UsageError("--wait: " + NotATime(limit));
  const auto overdue = [&](const std::string& why) {
    return absl::UnavailableError(absl::StrCat(subject, " is not ", state, " after ", absl::FormatDuration(*time), ": ",
                                               why, "; see its log and `synod health`"));
  };
  const auto tell = [&](const std::string& why) { env.Notice(absl::StrCat("waiting for ", subject, ": ", why)); };
  const absl::Duration start = client::MonotonicNow();
  const absl::Status status = WaitUntilClear(env, {*time, overdue, tell}, obstacle);
  if (env.interrupted()) return env.Interrupted(absl::StrCat(subject, " may not be ", state, " yet"));
  if (!status.ok()) return env.Fail(status);
  env.io.out << (env.settings.json
                     ? JsonText({{"waited_ms", absl::ToInt64Milliseconds(client::MonotonicNow() - start)}})
                     : absl::StrCat("OK: ", subject, " is ", state, "."))
             << std::endl;
  return kExitOk;
}

}  // namespace synod::cli
