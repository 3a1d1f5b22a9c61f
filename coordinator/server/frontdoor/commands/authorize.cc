#include "coordinator/server/frontdoor/commands/authorize.h"

#include <utility>

#include "coordinator/server/service/admin/audit_records.h"

namespace synod::frontdoor::commands {

bool Authorize(const CommandContext& context, access::Channel channel, std::string_view operation,
               const access::IdentitySet& caller) {
  const bool allowed = context.facts->policy.Decide(channel, operation, caller) == access::Decision::kAllow;
  audit::Sink* const sink = context.service->audit();
  if (sink == nullptr || access::RequirementOf(channel, operation) == access::Requirement::kNone) return allowed;
  audit::Record record = service::AuditRecord(channel == access::Channel::kFourLetterWord ? "fourLetterWord" : "http",
                                              allowed ? audit::Result::kSuccess : audit::Result::kDenied, caller);
  record.resource = operation;
  sink->Write(std::move(record));
  return allowed;
}

}  // namespace synod::frontdoor::commands
