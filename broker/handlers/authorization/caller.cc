#include "broker/handlers/authorization/caller.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/offsets_topic.h"
#include "broker/model/error_code.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {

int16_t DenialCode(ResourceType type) {
  if (type == ResourceType::kTopic) return Code(ErrorCode::kTopicAuthorizationFailed);
  if (type == ResourceType::kGroup) return Code(ErrorCode::kGroupAuthorizationFailed);
  if (type == ResourceType::kTransactionalId) return Code(ErrorCode::kTransactionalIdAuthorizationFailed);
  return Code(ErrorCode::kClusterAuthorizationFailed);
}

std::string ResourceText(ResourceType type, std::string_view name) {
  return absl::StrCat(Sv(NameOf(type)), ":", Sv(name));
}

access::Operations Caller::Granted(ResourceType type, std::string_view name) const {
  return shared_->authorizer.Granted(subject_, type, name);
}

bool Caller::May(AclOperation operation, ResourceType type, std::string_view name) const {
  return (Granted(type, name) & access::Bit(operation)) != 0;
}

bool Caller::MayForSome(AclOperation operation, ResourceType type) const {
  return shared_->authorizer.GrantedForSome(subject_, operation, type);
}

bool Caller::Require(AclOperation operation, ResourceType type, std::string_view name) {
  if (May(operation, type, name)) return true;
  // A group id can have 32 KB.
  constexpr size_t kShownBytes = 255;
  Deny(ResourceText(type, name.substr(0, kShownBytes)), absl::StrCat("no ", Sv(NameOf(operation)), " permission"));
  return false;
}

int16_t Caller::TopicError(AclOperation operation, const std::string& name, const TopicId& id) {
  std::string resolved;
  if (!id.empty() && cluster::ReadableTopic(image(), id, &resolved) == nullptr)
    return options().authorizer ? Code(ErrorCode::kUnknownTopicId) : 0;
  return Require(operation, ResourceType::kTopic, id.empty() ? name : resolved) ? 0 : DenialCode(ResourceType::kTopic);
}

void Caller::Deny(std::string resource, std::string_view why) {
  // One request that names thousands of resources must not push other clients' lines out of the audit queue.
  constexpr int kAuditedMax = 16;
  if (++denials_ == 1) {
    shared_->dispatch->CountDenial(api_);
    SLOG_WARN_LIMITED("denied {} to {} from {}: {}: {}", api_, subject_.principal, subject_.address, resource, why);
  }
  if (audits() && denials_ <= kAuditedMax)
    shared_->dispatch->audit()->Write(RecordOf(audit::Result::kDenied, std::move(resource), std::string(why)));
}

void Caller::Audit(std::string resource, int16_t error_code, std::string_view detail) const {
  if (!audits()) return;
  std::string text(detail);
  if (error_code != 0)
    absl::StrAppend(&text, text.empty() ? "" : ": ", Sv(ErrorCodeName(static_cast<ErrorCode>(error_code))));
  const audit::Result result = error_code == 0 ? audit::Result::kSuccess : audit::Result::kFailure;
  shared_->dispatch->audit()->Write(RecordOf(result, std::move(resource), std::move(text)));
}

void Caller::AuditFirst(absl::AnyInvocable<void(absl::Status)> then) const {
  shared_->dispatch->audit()->WriteSynced(
      RecordOf(audit::Result::kInvoked, ResourceText(ResourceType::kCluster), ""),
      [loop = shared_->loop, then = shared_->scope.Bind(std::move(then))](absl::Status status) mutable {
        loop->Post([then = std::move(then), status = std::move(status)]() mutable { then(status); });
      });
}

audit::Record Caller::RecordOf(audit::Result result, std::string resource, std::string detail) const {
  return {std::string(api_), result, {subject_.principal}, subject_.address, std::move(resource), std::move(detail)};
}

}  // namespace synod::broker::handlers
