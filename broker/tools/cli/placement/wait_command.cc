#include "broker/tools/cli/placement/wait_command.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/ensemble_access.h"
#include "broker/tools/cli/stored_cluster.h"
#include "broker/tools/client/connection.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/waiting.h"
#include "coordinator/client/tls_relay.h"

namespace synod::cli {
namespace {

struct BrokerWaitArguments {
  int32_t id = 0;
  std::string wait = "24h";
};

// Empty if it runs and all its replicas are in sync, except those that a reassignment is still copying.
std::string WhyBrokerIsBehind(const StoredCluster& cluster, broker::BrokerId id) {
  const auto running = cluster.brokers.find(id);
  if (running == cluster.brokers.end()) return "it is not registered with the ensemble";
  if (running->second.leaving) return "it is shutting down";
  std::vector<broker::TopicPartition> behind;
  for (const auto& [name, partition] : cluster.partitions) {
    if (!Contains(partition.replicas, id) || Contains(partition.adding, id)) continue;
    if (Contains(partition.offline, id))
      return absl::StrCat("its replica of ", ToString(name), " is in an offline log directory");
    // The ISR may still list the broker's previous incarnation (B3).
    const auto joined = partition.state->registrations.find(id);
    if (!Contains(partition.state->isr, id) || joined == partition.state->registrations.end() ||
        joined->second != running->second.registration || cluster.IsRecovering(name))
      behind.push_back(name);
  }
  if (behind.empty()) return "";
  return absl::StrCat("replicas that are not in sync: ", behind.size(), ", such as ", ToString(behind.front()));
}

int WaitForBroker(Environment& env, const BrokerWaitArguments& arguments) {
  int code = kExitOk;
  const auto security = BrokerSecurity(env, &code);
  if (security == nullptr) return code;
  const EnsembleAccess ensemble = ConnectToEnsemble(env, EnsembleUse::kRead);
  client::BlockingClient* const client = ensemble.client;
  if (client == nullptr) return ensemble.code;
  const auto obstacle = [&](const Interrupts& interrupts) -> absl::StatusOr<std::string> {
    StoredClusterReader reader(client, client::ReadStrength::kLinearizable, [&] { return interrupts.interrupted(); });
    // A broker that was killed stays registered and in sync until its session expires. So it must answer first.
    SYNOD_ASSIGN_OR_RETURN(const StoredCluster before, reader.ReadBrokers());
    if (!before.registrations.contains(arguments.id)) return WhyBrokerIsBehind(before, broker::BrokerId(arguments.id));
    const std::optional<std::string> address =
        ClientAddress(before.registrations.at(arguments.id), {security->protocol, env.settings.broker_listener});
    if (!address.has_value()) {
      return absl::FailedPreconditionError(
          absl::StrCat("broker ", arguments.id, " has no ", security->protocol,
                       " listener for these settings; use --command-config with a file that sets security.protocol"));
    }
    const absl::Duration timeout = TimeoutWithin(ParseTime(arguments.wait).value(), env.settings.timeout);
    const absl::Status answered = kafka::KafkaConnection::Probe(*address, *security, timeout);
    if (absl::EndsWith(answered.message(), kafka::kCredentialsRefused) ||
        absl::StartsWith(answered.message(), Sv(client::kTlsMismatch)))
      return absl::FailedPreconditionError(
          absl::StrCat(*address, ": ", answered.message(), "; check --command-config"));
    if (!answered.ok()) return absl::StrCat("it does not answer at ", *address, ": ", answered.message());
    SYNOD_ASSIGN_OR_RETURN(const StoredCluster cluster, reader.ReadAll());
    return WhyBrokerIsBehind(cluster, broker::BrokerId(arguments.id));
  };
  return WaitForServer(env, absl::StrCat("broker ", arguments.id), "in sync", arguments.wait, obstacle);
}

}  // namespace

void AddBrokerWait(CLI::App& broker, Environment& env, Run& run) {
  auto o = std::make_shared<BrokerWaitArguments>();
  CLI::App* verb = broker.add_subcommand("wait", "Wait until a broker answers and all its replicas are in sync");
  verb->add_option("ID", o->id, "Id of the broker")->required()->check(CLI::Range(0, INT32_MAX));
  verb->add_option("--wait", o->wait, "Exit with 3 if it is not in sync after this TIME (default 24h)");
  verb->footer("Run it after a restart, before you stop the next broker. It needs --servers, not --brokers.");
  verb->callback([o, &env, &run] { run = [o, &env] { return WaitForBroker(env, *o); }; });
}

}  // namespace synod::cli
