// How a client connects and authenticates to the brokers: Kafka's client properties.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/client/client_socket.h"
#include "coordinator/client/tls_options.h"
#include "coordinator/runtime/auth/exchange.h"

namespace synod::kafka {

struct KafkaSecurity {
  std::string protocol = "PLAINTEXT";
  std::string bootstrap_servers;
  std::string warning;  // about settings that librdkafka cannot apply
  // For librdkafka. They hold secrets.
  std::map<std::string, std::string> properties;
  std::optional<client::Descriptor> certificate_chain;  // a file in memory that `properties` names
  struct {
    std::string keytab, principal, ticket_cache;
  } kerberos;
  // For KafkaConnection.
  client::TlsContext tls;  // null: plaintext
  std::string mechanism_name;
  std::shared_ptr<const auth::Mechanism> mechanism;  // null: no SASL
};

// Reads the file and the stores that it names; an empty path means PLAINTEXT. It also takes librdkafka's names for
// certificates and passwords, as in kcat.conf.
absl::StatusOr<std::shared_ptr<const KafkaSecurity>> ReadSecurity(const std::string& path);

}  // namespace synod::kafka
