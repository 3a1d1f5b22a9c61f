// From a command to the brokers.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "coordinator/cli/environment.h"
#include "coordinator/cli/kafka_client.h"

namespace synod::cli {

struct ListenerChoice {
  std::string protocol = "PLAINTEXT";
  std::string name = {};  // empty: any with the protocol
};

// host:port of the chosen listener, from the JSON that a broker registers itself with. nullopt: it has none. A secured
// listener for clients is preferred to the one for the other brokers, which is the first.
std::optional<std::string> ClientAddress(const std::string& registration, const ListenerChoice& choice = {});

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
