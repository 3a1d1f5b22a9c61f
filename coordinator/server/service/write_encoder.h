// Turns a client's write into a command for the log.
#pragma once

#include <optional>
#include <string>

#include "coordinator/server/service/active_session.h"
#include "coordinator/server/service/backup_record_limit.h"
#include "coordinator/server/service/service_metrics.h"
#include "coordinator/server/service/writes.h"

namespace synod::service {

// The methods set `limit` if its error in reply to the write would be due to that limit.
// Invariant: each encoding sets every field of the reused command, so nothing carries over from another client.
class WriteEncoder {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const Clock& clock;
    const statemachine::StateMachine& state;
    ServiceMetrics& metrics;
  };
  explicit WriteEncoder(const Dependencies& deps) : deps_(deps) {}

  // The error, if the write must not reach the log.
  std::optional<tree::Error> Validate(const Operation& operation, const access::IdentitySet& caller, Limit* limit);
  // An invalid write is encoded as its refusal, because it still uses up its sequence number (S2).
  // `exempt`: as Tenancy::exempt. The operation of an invalid write is left as it is.
  std::string EncodeForSession(const ActiveSession& session, Sequence sequence, Operation& operation, bool exempt,
                               Limit* limit);
  // Requires a valid write.
  std::string EncodeForCall(const statemachine::Origin& origin, const access::IdentitySet& identities,
                            Operation&& operation, Limit* limit);

 private:
  void SetOperation(Operation&& operation, const access::IdentitySet& caller, Limit* limit);

  const Dependencies deps_;
  BackupRecordLimit record_limit_{&deps_.clock};
  statemachine::Command command_;  // reused, to save allocations
};

// If the write was refused because of `limit`, explains that in the reply. ZooKeeper's protocol has no error messages,
// so the explanation is also logged.
void ExplainRefusal(Limit limit, Reply* reply);

}  // namespace synod::service
