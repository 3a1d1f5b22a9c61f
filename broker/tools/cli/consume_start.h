// Where `synod consume` starts to read. Both functions return the exit code, after a message unless it is kExitOk.
#pragma once

#include "broker/tools/cli/consume_options.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/cli/log_position.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// All partitions, or those named, from the group's committed offsets or else from `from`.
int AssignPartitions(Environment& env, const ConsumeOptions& o, BrokerConnections& brokers, KafkaClient& client,
                     const kafka::Topic& topic, LogPosition from);
// Joins the group.
int SubscribeToTopic(Environment& env, const ConsumeOptions& o, KafkaClient& client);
// librdkafka silently replaces such a commit by `from`. What cannot be asked now is not reported.
void WarnOfCommitsOutsideLogs(Environment& env, const ConsumeOptions& o, BrokerConnections& brokers,
                              KafkaClient& client, const kafka::Topic& topic, LogPosition from);

}  // namespace synod::cli
