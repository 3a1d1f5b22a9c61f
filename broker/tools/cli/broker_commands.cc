// broker list.
#include <memory>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/reassignment_commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

int ListBrokers(Environment& env) {
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.client == nullptr) return access.code;
  auto cluster = access.client->Cluster();
  if (!cluster.ok()) return FailBrokers(env, cluster.status());
  auto loads = CountLoads(cluster->topics);
  std::vector<std::vector<std::string>> rows = {{"ID", "ADDRESS", "CONTROLLER", "LEADS", "FOLLOWS", "NOT IN SYNC"}};
  for (const KafkaBroker& broker : cluster->brokers) {
    const bool controller = broker.id == cluster->controller;
    const BrokerLoad& load = loads[broker.id];
    if (env.settings.json) {
      const JsonValue json = {{"id", broker.id},     {"address", broker.address}, {"controller", controller},
                              {"leads", load.leads}, {"follows", load.follows},   {"not_in_sync", load.not_in_sync}};
      env.io.out << JsonText(json) << "\n";
    }
    rows.push_back({absl::StrCat(broker.id), broker.address, controller ? "yes" : "", absl::StrCat(load.leads),
                    absl::StrCat(load.follows), absl::StrCat(load.not_in_sync)});
  }
  if (!env.settings.json) {
    env.io.out << AlignedTable(rows) << "Cluster " << env.Shown(cluster->id) << ". "
               << HealthText(CountReplicas(cluster->topics)) << "\n";
  }
  env.io.out.flush();
  return kExitOk;
}

}  // namespace

void AddBroker(CLI::App& app, Environment& env, Run& run) {
  CLI::App* group = app.add_subcommand("broker", "List and drain the Kafka-protocol brokers");
  group->require_subcommand(1);
  group->footer(
      "Examples:\n  synod broker list\n  synod --brokers 10.0.0.5:9092 broker list\n  synod --json broker list\n"
      "  synod broker drain 3 --throttle 20M");
  group->add_subcommand("list", "List the live brokers and how many partitions each leads and follows")
      ->callback([&env, &run] { run = [&env] { return ListBrokers(env); }; });
  AddDrain(*group, env, run);
}

}  // namespace synod::cli
