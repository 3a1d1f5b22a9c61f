// How the command line connects and authenticates to the brokers: Kafka's client properties (--command-config).
#pragma once

#include <librdkafka/rdkafka.h>

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/auth/exchange.h"
#include "coordinator/client/client_socket.h"
#include "coordinator/client/tls_options.h"

namespace synod::cli {

struct KafkaSecurity {
  std::string protocol = "PLAINTEXT";
  std::string bootstrap_servers;
  std::string warning;  // about settings that librdkafka cannot apply
  // For librdkafka. They hold secrets.
  std::map<std::string, std::string> properties;
  std::optional<client::Descriptor> certificate_chain;  // a file in memory that `properties` names
  // For the requests that librdkafka does not offer.
  client::TlsContext tls;  // null: plaintext
  std::string mechanism_name;
  std::shared_ptr<const auth::Mechanism> mechanism;  // null: no SASL
};

// Reads the file and the stores that it names; an empty path means PLAINTEXT. It also takes librdkafka's names for
// certificates and passwords, as in kcat.conf. Kerberos with a keytab sets KRB5CCNAME and KRB5_CLIENT_KTNAME.
absl::StatusOr<std::shared_ptr<const KafkaSecurity>> ReadKafkaSecurity(const std::string& path);

// Gives librdkafka a new OAUTHBEARER token, or the reason why there is none. Blocks.
void RefreshBearerToken(const KafkaSecurity& security, rd_kafka_t* handle);

}  // namespace synod::cli
