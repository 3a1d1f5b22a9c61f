// The deleted topics whose replicas the brokers still keep (B30): listing, undeleting and purging them.
#pragma once

#include <cstdint>
#include <string>

#include "broker/model/ids.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

void AddUndeleteVerb(CLI::App& topic, Environment& env, Run& run);

// `topic purge` for all of them that have this name, and this id unless it is empty. Returns the exit code.
int PurgeDeletedTopic(Environment& env, const std::string& name, const std::string& id, bool force);

// Until when a topic that was just deleted is kept. 0: it is not, or the ensemble does not tell.
int64_t KeptUntilMs(Environment& env, const broker::TopicId& id);

}  // namespace synod::cli
