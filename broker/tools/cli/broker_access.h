// From a command to the brokers.
#pragma once

#include <memory>
#include <string>

#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/client/registration.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

using kafka::ClientAddress;
using kafka::ListenerChoice;

// Reads --command-config. Null after a message, with the exit code in *code.
std::shared_ptr<const KafkaSecurity> BrokerSecurity(Environment& env, int* code);

struct BrokerAccess {
  std::unique_ptr<KafkaClient> client;  // null after a message
  int code = kExitOk;                   // then the exit code
};
// To the brokers that `options` names, or else --brokers or --command-config, or else to those that are registered in
// the ensemble, below the chroot of
// --servers. The timeout is that of the settings.
BrokerAccess ConnectToBrokers(Environment& env, rd_kafka_type_t type = RD_KAFKA_CONSUMER, KafkaOptions options = {});

// Prints what went wrong with a topic or, if the name is empty, with anything else; returns the exit code.
int FailBrokers(Environment& env, const absl::Status& status, const std::string& topic = "");
// The same for a change, which may have been done if nobody answered.
int FailChange(Environment& env, const absl::Status& status, const std::string& topic = "");

}  // namespace synod::cli
