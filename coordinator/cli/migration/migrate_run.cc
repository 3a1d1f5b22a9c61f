#include "coordinator/cli/migration/migrate_run.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"
#include "coordinator/migration/zkdata/txn.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kMigrateStep = absl::Milliseconds(100);

std::string_view MirrorStateName(const mirror::MirrorProgress& progress) {
  if (!progress.attached) return progress.attachments == 0 ? "attaching" : "detached";
  if (!progress.target_error.ok()) return "stalled";
  return progress.stored_zxid ? "mirroring" : "copying";
}

// Why the mirror is stalled or not attached; empty otherwise. It can change while the state does not.
std::string MirrorObstacle(const mirror::MirrorProgress& progress) {
  return std::string((progress.attached ? progress.target_error : progress.source_error).message());
}

std::string MirrorProgressLine(const mirror::MirrorProgress& progress) {
  std::string line = absl::StrCat(Sv(MirrorStateName(progress)), ": ");
  if (progress.attachments == 0) return line + "waiting for the state of ZooKeeper's leader";
  if (progress.stored_zxid) {
    absl::StrAppend(&line, "zxid ", zkdata::ZxidText(*progress.stored_zxid), ", ");
  } else {
    absl::StrAppend(&line, Grouped(progress.unsent_znodes), " znodes to send, ");
  }
  if (!progress.attached) return line + "lag unknown";
  absl::StrAppendFormat(&line, "lag %s transactions (%.1f s)%s", Grouped(progress.lag_transactions),
                        absl::ToDoubleSeconds(progress.lag_time),
                        progress.digest_verified  ? ", digest verified"
                        : progress.digest_differs ? ", digest differs"
                                                  : "");
  return line;
}

}  // namespace

MigrateRun::MigrateRun(Environment* env, mirror::MirrorOptions options, mirror::Target* target, Limits limits,
                       absl::Duration report_every, Interrupts* interrupts)
    : env_(*env),
      interrupts_(*interrupts),
      limits_(std::move(limits)),
      report_every_(report_every),
      mirror_(WithHooks(std::move(options)), target, &clock_) {}

mirror::MirrorOptions MigrateRun::WithHooks(mirror::MirrorOptions options) {
  options.notice = [this](std::string_view sentence) {
    if (show_) Say(sentence);
  };
  options.admit = [this](const zkdata::Image& image) {
    const std::vector<migration::Finding> findings = migration::Examine(image, limits_());
    Report(findings);
    if (!migration::AnyBlocking(findings)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("Synod cannot hold ZooKeeper's ", findings.front().problem, "; see `synod migrate --check`"));
  };
  return options;
}

absl::Status MigrateRun::AfterStep(absl::Status status) {
  if (status.ok() && interrupts_.interrupted()) return absl::CancelledError("interrupted");
  if (status.ok()) Show();
  return status;
}

absl::Status MigrateRun::Step(absl::Duration wait) { return AfterStep(mirror_.Step(wait)); }

absl::Status MigrateRun::Flush() {
  while (!mirror_.stored()) SYNOD_RETURN_IF_ERROR(AfterStep(mirror_.StepSending(kMigrateStep)));
  Wipe();
  return absl::OkStatus();
}

absl::Status MigrateRun::CatchUp() {
  do {
    SYNOD_RETURN_IF_ERROR(Step(mirror_.progress().attached ? absl::ZeroDuration() : kMigrateStep));
  } while (!mirror_.progress().attached);
  const int64_t goal = mirror_.image().zxid();
  while (mirror_.progress().stored_zxid.value_or(-1) < goal) SYNOD_RETURN_IF_ERROR(Step(kMigrateStep));
  return absl::OkStatus();
}

void MigrateRun::Say(std::string_view sentence) {
  Wipe();
  if (env_.settings.json) {
    env_.io.out << JsonText({{"event", "notice"}, {"message", sentence}}) << std::endl;
    return;
  }
  const bool ended = sentence.empty() || std::string_view(".:?!").find(sentence.back()) != std::string_view::npos;
  env_.io.out << Printable(sentence) << (ended ? "" : ".") << std::endl;
}

void MigrateRun::Report(const std::vector<migration::Finding>& findings) {
  for (const migration::Finding& finding : findings) {
    if (reported_.insert(finding.problem).second) Say(migration::FindingText(finding));
  }
}

void MigrateRun::ShowProgress(bool on) {
  show_ = on;
  Wipe();
}

void MigrateRun::Show() {
  if (!show_) return;
  const mirror::MirrorProgress progress = mirror_.progress();
  const absl::Duration now = clock_.Monotonic();
  if (std::exchange(shown_state_, MirrorStateName(progress)) == MirrorStateName(progress) && now < next_show_) return;
  std::ostream* const terminal = env_.io.out_is_terminal ? env_.ProgressStream() : nullptr;
  next_show_ = now + (terminal != nullptr ? kMigrateStep : report_every_);
  const std::string obstacle = MirrorObstacle(progress);
  const std::string line =
      MirrorProgressLine(progress) + (obstacle.empty() ? "" : "; last error: " + Printable(obstacle));
  if (terminal != nullptr) {
    // A line that wraps cannot be redrawn.
    winsize size = {};
    const size_t width = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
    *terminal << "\r\033[K" << line.substr(0, width - 1) << std::flush;
    drawn_ = true;
  } else if (env_.settings.json) {
    const auto if_attached = [&](int64_t number) { return progress.attached ? JsonValue(number) : JsonValue(); };
    env_.io.out << JsonText({{"event", "progress"},
                             {"state", shown_state_},
                             {"zxid", NumberOrNull(progress.stored_zxid)},
                             {"lag_transactions", if_attached(static_cast<int64_t>(progress.lag_transactions))},
                             {"lag_ms", if_attached(absl::ToInt64Milliseconds(progress.lag_time))},
                             {"unsent_znodes", progress.unsent_znodes},
                             {"digest_verified", progress.digest_verified},
                             {"last_error", obstacle.empty() ? JsonValue() : JsonValue(obstacle)}})
                << std::endl;
  } else {
    env_.io.out << line << std::endl;
  }
}

void MigrateRun::Wipe() {
  if (std::exchange(drawn_, false)) env_.io.err << "\r\033[K" << std::flush;
}

int MigrateRun::Fail(const absl::Status& status) {
  Wipe();
  if (!absl::IsCancelled(status) || !env_.interrupted()) return env_.Fail(status);
  return env_.Interrupted("Synod keeps what it has mirrored; run the command again to continue");
}

}  // namespace synod::cli
