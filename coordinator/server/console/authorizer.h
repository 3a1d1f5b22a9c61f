// Applies the access policy to the console's operations, and audits the decisions (A1, A17).
#pragma once

#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "coordinator/server/console/endpoint.h"
#include "coordinator/server/frontdoor/commands/facts.h"

namespace synod::console {

// Every denial is audited. Pages poll, so an allowed read is audited once in five minutes for each caller and
// operation. An allowed change is audited where it is carried out, with its real result. Thread-safe.
class Authorizer {
 public:
  explicit Authorizer(const frontdoor::commands::CommandContext* context) : context_(context) {}

  // Fills in who the caller is. Status 401 or 403 if it may not run the operation.
  std::optional<http::Response> Refusal(const std::string& operation, Call* call);

 private:
  bool IsFirstRead(const std::string& operation, const access::IdentitySet& caller);

  const frontdoor::commands::CommandContext* const context_;
  std::mutex mutex_;  // guards the following
  std::set<std::string> audited_;
  absl::Duration period_start_;
};

}  // namespace synod::console
