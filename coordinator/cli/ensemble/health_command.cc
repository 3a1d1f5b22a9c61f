// health.
#include <algorithm>
#include <memory>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "coordinator/base/health_summaries.h"
#include "coordinator/base/printable.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/ensemble/broker_health.h"
#include "coordinator/cli/ensemble/inspection_client.h"
#include "coordinator/cli/ensemble/top_report.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

// The overview is open to everybody, so it names no path. Without the right to scan, the advice stays as it is.
void NameLargestSubtree(InspectionClient& client, v1::EnsembleHealth* health) {
  const absl::StatusOr<v1::SubtreesReply> scan = client.Subtrees(v1::SUBTREE_ORDER_BYTES, 1);
  if (!scan.ok() || scan->subtrees().empty()) return;
  const v1::SubtreeSize& largest = scan->subtrees(0);
  health->set_advice(absl::StrCat("The largest subtree", scan->complete() ? "" : " that was scanned", " is ",
                                  Printable(largest.path()), ", with ", HumanBytes(largest.bytes()), " in ",
                                  largest.znodes(), " znodes. ", health->advice()));
}

int CheckHealth(Environment& env) {
  const Interrupts interrupts;
  const std::unique_ptr<InspectionClient> client = InspectionClient::Create(env, &interrupts);
  if (client == nullptr) return kExitUsage;
  absl::StatusOr<v1::OverviewReply> overview = client->AwaitOverview();
  if (interrupts.interrupted()) return env.Interrupted();
  if (!overview.ok()) {
    // Also after a refusal, whose usual exit code means a warning here.
    (void)env.Fail(overview.status());
    return kExitUnavailable;
  }
  const std::unique_ptr<BrokerMonitor> monitor = env.monitor_brokers(env, /*contact=*/true);
  if (monitor == nullptr) return kExitUsage;
  absl::StatusOr<v1::ListLimitsReply> limits;
  if (HasLimitNotes(*overview)) limits = client->ListLimits();
  if (overview->health().summary() == kTreeIsFullSummary) NameLargestSubtree(*client, overview->mutable_health());
  BrokerReports brokers = monitor->Read(overview->quorum(), [&] { return interrupts.interrupted(); });
  if (interrupts.interrupted()) return env.Interrupted();
  if (absl::string_view rest = brokers.status().message();
      overview->quorum() && absl::ConsumePrefix(&rest, kNoAnswerText)) {
    brokers = absl::UnavailableError(absl::StrCat(
        "the coordinators in --servers did not answer a read in time, and may be cut off from the leader; add the "
        "others to --servers, or increase --timeout",
        rest));
  }

  const v1::EnsembleHealth& ensemble = overview->health();
  int rank = std::max(HealthRank(ensemble.level()), brokers.ok() ? 0 : HealthRank("unknown"));
  for (const BrokerReport& report : brokers.value_or(std::vector<BrokerReport>()))
    rank = std::max(rank, HealthRank(report.level));
  constexpr const char* kLevels[] = {"ok", "warning", "critical"};
  constexpr int kCodes[] = {kExitOk, kExitRefused, kExitUnavailable};
  if (env.settings.json) {
    env.io.out << HealthJson(kLevels[rank], *overview, brokers, limits) << std::endl;
    return kCodes[rank];
  }
  Dashboard dashboard;
  AddHealthSentences(ensemble.level(), ensemble.summary(), ensemble.advice(), &dashboard);
  AddBrokerSentences(brokers, &dashboard);
  if (brokers.ok() && brokers->empty()) {
    dashboard.sentences.push_back(
        {"No brokers were found " + (env.Chroot().empty() ? "in this ensemble" : "under " + env.Chroot()) + "."});
  }
  AddLimitSentences(*overview, limits, &dashboard);
  env.io.out << "Health: " << kLevels[rank] << "\n" << DashboardText(dashboard) << std::flush;
  return kCodes[rank];
}

}  // namespace

void AddHealth(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb =
      app.add_subcommand("health", "Check the ensemble, the brokers and the partitions, and say what to do");
  verb->footer(
      "One coordinator's address is enough. Brokers are looked up in the ensemble, and those with a listener for\n"
      "the security.protocol of --command-config (default PLAINTEXT) must respond.\n"
      "Exit codes: 0 ok; 1 warning: something is down, behind or short, clocks differ, a loss is not acknowledged,\n"
      "a backup is overdue, or a restore is unfinished;\n"
      "3 critical: something does not serve, or the state could not be read.\n"
      "Examples:\n"
      "  synod health\n"
      "  synod --servers zk1:2181/kafka --json health");
  verb->callback([&env, &run] { run = [&env] { return CheckHealth(env); }; });
}

}  // namespace synod::cli
