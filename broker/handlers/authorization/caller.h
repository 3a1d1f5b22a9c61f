// The client of one request, as the authorization rules see it: what it may do, and the record of what it did (A17).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/access/authorizer.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/audit/record.h"

namespace synod::broker::handlers {

using access::AclOperation;
using access::ResourceType;

// The error with which Kafka denies access to a resource of this type.
int16_t DenialCode(ResourceType type);
// "Topic:orders".
std::string ResourceText(ResourceType type, std::string_view name = access::kClusterName);

// Loop thread only. Copied into responses that come later. Decisions always use the current ACLs.
class Caller {
 public:
  // What the callers of one broker share; it outlives them.
  struct Shared {
    const BrokerOptions* options;
    const cluster::ClusterImage* image;
    Executor* loop;
    Dispatch* dispatch;
    access::Authorizer authorizer;
    TaskScope scope = {};
  };

  Caller(const Shared* shared, const AnyCall& call)
      : shared_(shared), api_(call.name), subject_(access::Subject::Of(call.info.principal, call.info.client_host)) {}

  // For filters and alternatives: a refusal leaves no trace. The default name is that of the cluster.
  bool May(AclOperation operation, ResourceType type, std::string_view name = access::kClusterName) const;
  bool MayForSome(AclOperation operation, ResourceType type) const;
  access::Operations Granted(ResourceType type, std::string_view name = access::kClusterName) const;
  // For what the client has asked for: a refusal is counted, logged and audited.
  bool Require(AclOperation operation, ResourceType type, std::string_view name = access::kClusterName);
  // The same for a topic that a request names or, in newer versions, identifies by id. Returns 0 or the error code.
  int16_t TopicError(AclOperation operation, const std::string& name, const TopicId& id);
  // Counts, logs and audits a denial.
  void Deny(std::string resource, std::string_view why);

  bool audits() const { return shared_->dispatch->audit() != nullptr; }
  // Records the outcome of a change.
  void Audit(std::string resource, int16_t error_code, std::string_view detail = "") const;
  // Records that the request is about to run. `then` runs on the loop once that is synced, or has failed.
  void AuditFirst(absl::AnyInvocable<void(absl::Status)> then) const;

  const BrokerOptions& options() const { return *shared_->options; }
  const cluster::ClusterImage& image() const { return *shared_->image; }

 private:
  audit::Record RecordOf(audit::Result result, std::string resource, std::string detail) const;

  const Shared* shared_;
  std::string_view api_;
  access::Subject subject_;
  int denials_ = 0;
};

}  // namespace synod::broker::handlers
