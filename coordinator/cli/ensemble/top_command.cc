// top.
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <memory>
#include <optional>
#include <ostream>
#include <string_view>
#include <utility>

#include "absl/time/clock.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/ensemble/full_screen.h"
#include "coordinator/cli/ensemble/top_poller.h"
#include "coordinator/cli/operation_text.h"

namespace synod::cli {
namespace {

struct TopOptions {
  bool once = false;
  v1::LoadOrder by = v1::LOAD_ORDER_OPERATIONS;
  int limit = 0;  // 0: not given
  std::string interval = "2s";
};

// In the order of v1::LoadOrder.
constexpr std::string_view kTopSortKeys = "orwbt";

int PrintTopOnce(Environment& env, InspectionClient& client, BrokerMonitor& monitor, TopReport report) {
  report.overview = client.AwaitOverview();
  if (!report.overview.ok())
    return absl::IsCancelled(report.overview.status()) ? env.Interrupted() : env.Fail(report.overview.status());
  report.time_ms = absl::ToUnixMillis(absl::Now());
  report.load = client.Load(report.by, static_cast<uint32_t>(report.limit));
  report.slow = client.Slow();
  if (HasLimitNotes(*report.overview)) report.limits = client.ListLimits();
  report.subtrees = client.Subtrees(report.subtrees_by, static_cast<uint32_t>(report.limit));
  report.subtrees_time_ms = absl::ToUnixMillis(absl::Now());
  report.brokers = monitor.Read(report.overview->quorum(), [&env] { return env.interrupted(); });
  absl::Status status = report.load.status();
  status.Update(report.slow.status());
  status.Update(report.subtrees.status());
  if (absl::IsCancelled(status) || absl::IsCancelled(report.brokers.status())) return env.Interrupted();
  env.io.out << (env.settings.json ? TopJson(report) + "\n" : DashboardText(TopDashboard(report))) << std::flush;
  return status.ok() ? kExitOk : env.Fail(status);
}

// Until the user quits. Fails if the servers refuse the first call, because waiting will not help then.
absl::Status ShowTop(TopPoller& poller, Interrupts& interrupts) {
  const char* no_color = getenv("NO_COLOR");
  const bool color = no_color == nullptr || *no_color == '\0';
  FullScreen screen;
  Dashboard dashboard;
  do {
    const std::optional<std::string> keys = screen.ReadKeys();
    if (!keys.has_value()) break;
    for (const char key : *keys) {
      if (key == 'q' || key == 'Q') return absl::OkStatus();
      if (key == 's') poller.ToggleSubtreeOrder();
      if (const size_t by = kTopSortKeys.find(key); by != std::string_view::npos)
        poller.SortBy(static_cast<v1::LoadOrder>(by));
    }
    const std::optional<TopReport> report = poller.TakeReport();
    if (report.has_value()) {
      const absl::Status& status = report->overview.status();
      if (report->time_ms == 0 && InspectionClient::IsLasting(status)) return status;
      dashboard = TopDashboard(*report);
    }
    if (report.has_value() || screen.NeedsRedraw()) {
      const WindowSize size = screen.Size();
      screen.Draw(DashboardLines(dashboard, size, color), size);
    }
  } while (interrupts.WaitFor(absl::Milliseconds(100), STDIN_FILENO));
  return absl::OkStatus();
}

int RunTop(Environment& env, const TopOptions& options) {
  const std::optional<absl::Duration> interval = ParseTime(options.interval);
  if (!interval.has_value()) return env.UsageError("--interval: " + NotATime(options.interval));
  if (*interval < absl::Milliseconds(100) || *interval > absl::Hours(1))
    return env.UsageError("--interval " + options.interval + " is not between 100ms and 1h");
  Interrupts interrupts;
  const std::unique_ptr<InspectionClient> client = InspectionClient::Create(env, &interrupts);
  if (client == nullptr) return kExitUsage;
  const std::unique_ptr<BrokerMonitor> monitor = env.monitor_brokers(env, /*contact=*/false);
  if (monitor == nullptr) return kExitUsage;
  if (!env.Chroot().empty()) env.Notice("top shows the whole tree, not only " + env.Chroot());
  const bool live = !options.once && !env.settings.json && env.io.in_is_terminal && env.io.out_is_terminal &&
                    FullScreen::IsAvailable();
  TopReport report;
  report.by = options.by;
  report.subtrees_by = options.by == v1::LOAD_ORDER_BYTES ? v1::SUBTREE_ORDER_BYTES : v1::SUBTREE_ORDER_ZNODES;
  report.limit = live ? 50 : 10;
  if (options.limit > 0) report.limit = static_cast<size_t>(options.limit);
  if (!live) return PrintTopOnce(env, *client, *monitor, std::move(report));
  env.io.out.flush();
  TopPoller poller(client.get(), monitor.get(), std::move(report), *interval, &interrupts);
  if (const absl::Status shown = ShowTop(poller, interrupts); !shown.ok()) return env.Fail(shown);
  return interrupts.signal() == SIGTERM ? 128 + SIGTERM : kExitOk;
}

}  // namespace

void AddTop(CLI::App& app, Environment& env, Run& run) {
  auto options = std::make_shared<TopOptions>();
  CLI::App* verb = app.add_subcommand("top", "Show the cluster's health, and which paths and clients cause the load");
  verb->add_flag("--once", options->once, "Print one report, as with --json or without a terminal");
  verb->add_option("--by", options->by, "Sort by operations (default), reads, writes, bytes or watches")
      ->transform(OneOf<v1::LoadOrder>(LoadOrderNames()));
  verb->add_option("--limit", options->limit, "Rows of each table (default 10; on a terminal, up to 50 that fit)")
      ->check(CLI::Range(1, 100));
  verb->add_option("--interval", options->interval, "On a terminal, the TIME between refreshes (default 2s)");
  verb->footer(
      "On a terminal, the keys o, r, w, b and t sort by operations, reads, writes, bytes and watches, and q quits.\n"
      "Subtrees are scanned once a minute; s scans them now, and switches their order between znodes and bytes.\n"
      "If adminUsers is set, everything but the health and the list of coordinators needs an administrator.\n"
      "Examples:\n"
      "  synod top\n"
      "  synod top --once --by writes --limit 5");
  verb->callback([options, &env, &run] { run = [options, &env] { return RunTop(env, *options); }; });
}

}  // namespace synod::cli
