// The file that synod.zookeeper.auth.file names: the digest credentials with which a broker connects to the ensemble.
#pragma once

#include "absl/status/status.h"
#include "broker/server/config.h"

namespace synod::broker::server {

// Fills config->ensemble_digest from config->ensemble_auth_file, if that is set, and warns if every user can read the
// file. NotFound: it cannot be read. InvalidArgument: it is not one line USER:PASSWORD or digest:USER:PASSWORD. No
// message quotes its content.
absl::Status LoadAuthFile(BrokerConfig* config);

}  // namespace synod::broker::server
