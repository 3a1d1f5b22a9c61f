#include "broker/tools/cli/verbs.h"

#include "broker/tools/cli/commands.h"

namespace synod::cli {

void AddBrokerVerbs(CLI::App& app, Environment& env, Run& run) {
  env.monitor_brokers = &MonitorBrokers;
  for (auto add : {&AddTopic, &AddGroup, &AddTransaction, &AddBroker, &AddLink, &AddUser, &AddProduce, &AddConsume,
                   &AddCluster, &AddHealth, &AddLoss})
    add(app, env, run);
}

}  // namespace synod::cli
