// What a campaign with --secure sets up and checks, beyond the ensemble's own settings.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/support/real_cluster.h"

namespace synod::testing {

// SASL over mutual TLS on the listener CLIENTS, mutual TLS on PEERS and to the ensemble, ACLs and the audit log.
std::string SecureBrokerProperties(const RealCluster& cluster);

// Creates the SCRAM user `app`, whom only ACLs admit, and returns librdkafka's properties for it. REQUIRES: the brokers
// serve.
absl::StatusOr<std::map<std::string, std::string>> AddKafkaUser(const RealCluster& cluster);

// Renews the certificates of all hosts and users, and waits until every server has reloaded its own. REQUIRES: the
// servers run.
absl::Status RenewCertificates(const RealCluster& cluster);

// Whether each port on which these processes listen refuses plaintext.
absl::Status CheckOnlyTls(const std::vector<pid_t>& processes);

// Whether each server has audited requests of the user `app`.
absl::Status CheckAudited(const RealCluster& cluster);

// The lines of the file that contain `text`.
int64_t CountLines(const std::string& file, std::string_view text);

}  // namespace synod::testing
