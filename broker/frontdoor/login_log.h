// Reports each attempt to authenticate to the log, the audit log and the metrics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "broker/frontdoor/sasl_session.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "coordinator/runtime/audit/record.h"

namespace synod::broker::frontdoor {

// By listener, mechanism and success.
using LoginCounts = std::map<std::tuple<std::string, std::string, bool>, uint64_t>;

// Loop only.
class LoginLog {
 public:
  // `audit` is null if auditing is off.
  explicit LoginLog(audit::Sink* audit) : audit_(audit) {}

  void Record(const handlers::Client& client, const Login& login);
  const LoginCounts& counts() const { return counts_; }

 private:
  audit::Sink* const audit_;
  LoginCounts counts_;
};

}  // namespace synod::broker::frontdoor
