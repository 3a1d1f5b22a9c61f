#include "broker/handlers/records/fetch.h"

#include <map>
#include <utility>

namespace synod::broker::handlers {
namespace {

constexpr int16_t kNamesRegistration = 15;
constexpr int32_t kDebuggingConsumer = -2;

Reader ReaderOf(const RequestInfo& info, const protocol::FetchRequest& request) {
  const bool names_registration = info.version >= kNamesRegistration && request.replica_state.has_value();
  const int32_t id = names_registration ? request.replica_state->replica_id : request.replica_id;
  // A negative id needs only Read permission, so it must not show records that may still be truncated.
  if (id < 0) return {.kind = id == kDebuggingConsumer ? Reader::Kind::kDebugger : Reader::Kind::kConsumer};
  // A replica that does not say which life of its broker it belongs to proves nothing (B3), and is only a reader.
  if (!names_registration) return {.kind = Reader::Kind::kVerifier};
  return {.kind = Reader::Kind::kFollower,
          .broker = BrokerId(id),
          .czxid = request.replica_state->replica_epoch,
          .serves_consumers = request.serves_consumers};
}

void Refuse(ErrorCode error, Respond<protocol::FetchResponse> respond) {
  protocol::FetchResponse response;
  response.error_code = static_cast<int16_t>(error);
  respond(response);
}

}  // namespace

void Fetch::Handle(const RequestInfo& info, const protocol::FetchRequest& request,
                   Respond<protocol::FetchResponse> respond) {
  const Reader reader = ReaderOf(info, request);
  if (reader.kind == Reader::Kind::kFollower) return HandleFollower(reader, info, request, std::move(respond));
  if (request.session_epoch > 0) return Refuse(ErrorCode::kFetchSessionIdNotFound, std::move(respond));
  std::make_shared<FetchSession>(parts_, records_, reader, 0)->Handle(info, request, std::move(respond));
}

void Fetch::HandleFollower(const Reader& reader, const RequestInfo& info, const protocol::FetchRequest& request,
                           Respond<protocol::FetchResponse> respond) {
  std::shared_ptr<FetchSession>& session = sessions_[reader.broker];
  if (request.session_epoch <= 0) {
    if (session != nullptr) session->AnswerEmpty();
    // Of brokers that are gone, or never were.
    std::erase_if(sessions_, [&](const auto& entry) {
      return entry.first != reader.broker && parts_.image->broker(entry.first) == nullptr;
    });
    if (last_session_id_ == 0) last_session_id_ = static_cast<int32_t>(parts_.random->Below(1 << 30));
    session = std::make_shared<FetchSession>(parts_, records_, reader, ++last_session_id_);
  } else if (session == nullptr || session->id() != request.session_id || session->reader().czxid != reader.czxid) {
    return Refuse(ErrorCode::kFetchSessionIdNotFound, std::move(respond));
  } else if (session->next_epoch() != request.session_epoch) {
    return Refuse(ErrorCode::kInvalidFetchSessionEpoch, std::move(respond));
  }
  const std::shared_ptr<FetchSession> held = session;
  held->Handle(info, request, std::move(respond));
}

}  // namespace synod::broker::handlers
