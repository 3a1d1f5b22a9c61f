// SASL PLAIN (RFC 4616) as Kafka has it: names and passwords are compared as bytes (A9, decision 0024).
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/jaas.h"

namespace synod::auth {

// The users are the options user_NAME="PASSWORD". InvalidArgument: there is none.
absl::StatusOr<std::shared_ptr<const Mechanism>> PlainServer(const JaasEntry& entry);
// InvalidArgument: the option `username` or `password` is missing.
absl::StatusOr<std::shared_ptr<const Mechanism>> PlainClient(const JaasEntry& entry);

}  // namespace synod::auth
