// The deleted topics whose replicas the brokers still keep (B30): listing, undeleting and purging them.
#pragma once

#include <string>

#include "broker/tools/cli/broker_connections.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

void AddUndeleteVerb(CLI::App& topic, Environment& env, Run& run);

// `topic purge` for all of them that have this name, and this id unless it is empty. Returns the exit code.
int PurgeDeletedTopic(Environment& env, const std::string& name, const std::string& id, bool force);

// False also if the ensemble does not tell.
bool IsUnfinishedRestore(Environment& env, const kafka::Topic& topic);
// For such a topic that was just deleted. A controller of release 0.5 keeps it, and an undelete would pass it off as a
// whole one.
void PurgeUnfinishedRestore(Environment& env, const std::string& name, const kafka::Topic& topic);

// For a topic that was just deleted. Says nothing if it is not kept, or the ensemble does not tell.
void TellHowToUndelete(Environment& env, BrokerConnections& brokers, const std::string& name,
                       const kafka::Topic& topic);

}  // namespace synod::cli
