// ClientSession's handling of `reconfig` (M5). A placeholder goes through the session's queue, so the change starts
// after all earlier requests. Later requests wait for its reply. Pings do not: a change can outlast the session
// timeout.
#include <algorithm>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/server/frontdoor/zookeeper/client_session.h"
#include "coordinator/server/frontdoor/zookeeper/encode.h"
#include "coordinator/server/frontdoor/zookeeper/jute.h"
#include "coordinator/server/service/credentials.h"

namespace synod::frontdoor::zookeeper {
namespace {

ErrorNumber ReconfigErrorNumber(roster::Error error) {
  switch (error) {
    case roster::Error::kOk:
      return ErrorNumber::kOk;
    case roster::Error::kBadArguments:
      return ErrorNumber::kBadArguments;
    case roster::Error::kBadVersion:
      return ErrorNumber::kBadVersion;
    case roster::Error::kNewConfigNoQuorum:
      return ErrorNumber::kNewConfigNoQuorum;
    case roster::Error::kReconfigInProgress:
      return ErrorNumber::kReconfigInProgress;
    case roster::Error::kReconfigDisabled:
      return ErrorNumber::kReconfigDisabled;
    case roster::Error::kNoAuth:
      return ErrorNumber::kNoAuth;
    case roster::Error::kUnimplemented:
      return ErrorNumber::kUnimplemented;
  }
  return ErrorNumber::kSystemError;
}

}  // namespace

void ClientSession::NoteAdministrator(const std::vector<service::Credential>& credentials) {
  const std::optional<access::IdentitySet> identities = service::IdentitiesOf(credentials, address_);
  if (identities && options_->policy.IsAdministrator(*identities)) administrator_ = true;
}

void ClientSession::DeferRequest(std::string_view payload) { JuteWriter(&reconfig_->deferred).String(payload); }

void ClientSession::StartReconfig(ShapeQueue::Item item, Zxid zxid) {
  NoteAdministrator({});
  service::ReconfigureRequest request;
  request.change = std::move(*item.shape.more->reconfig);
  request.administrator = administrator_;
  request.connection = id_;
  reconfig_->item = std::move(item);
  service_->Reconfigure(std::move(request), reconfig_->scope.Bind([this, zxid](service::ReconfigureResult result) {
    result.zxid = std::max(result.zxid, zxid);
    AnswerReconfig(std::move(result));
  }));
}

void ClientSession::AnswerReconfig(service::ReconfigureResult result) {
  if (finished_) return;
  // The protocol has no room for the reason.
  if (result.error != roster::Error::kOk)
    SLOG_WARN_LIMITED("reconfig of session 0x{:x} from {} failed: {}", static_cast<uint64_t>(session_.value()),
                      address_, result.message);
  if (result.unavailable) return Finish();
  const ShapeQueue::Item& item = reconfig_->item;
  item.shape.more->answer = ReconfigErrorNumber(result.error);
  service::Reply reply;
  reply.zxid = result.zxid;
  reply.data = std::move(result.config);
  reply.stat = result.stat;
  const size_t before = output_.size();
  EncodeReply(item.shape, &reply, Out(), keeper_.dialect());
  CountReply(item.shape, item.since, result.zxid, output_.size() - before);
  Appended(before);
  reconfig_->answered = true;
  host_->InputWanted();
}

}  // namespace synod::frontdoor::zookeeper
