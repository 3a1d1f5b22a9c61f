// Gives librdkafka the credentials of --command-config.
#pragma once

#include <librdkafka/rdkafka.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/client/security.h"

namespace synod::cli {

// As kafka::ReadSecurity. For Kerberos it sets KRB5CCNAME and KRB5_CLIENT_KTNAME.
absl::StatusOr<std::shared_ptr<const kafka::KafkaSecurity>> ReadKafkaSecurity(const std::string& path);

// Gives librdkafka a new OAUTHBEARER token, or the reason why there is none. Blocks.
void RefreshBearerToken(const kafka::KafkaSecurity& security, rd_kafka_t* handle);

}  // namespace synod::cli
