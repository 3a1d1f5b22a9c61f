// Fetch: for consumers and for the brokers that follow this one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/handlers/records/fetch_session.h"
#include "broker/handlers/records/fetch_session_cache.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Turns a client's request for a new session into one without a session, if a session could not serve it. This must
// happen before anything is taken out of the request, because the client would believe that part to be in the session.
void DeclineUnsupportedSession(const RequestInfo& info, protocol::FetchRequest* request);

// Loop thread only. Every follower has one session, outside the cache for which consumers compete (B37).
class Fetch {
 public:
  explicit Fetch(const DataParts& parts) : parts_(parts), cache_(parts) {}

  void Handle(const RequestInfo& info, const protocol::FetchRequest& request, Respond<protocol::FetchResponse> respond);
  // For a client over its quota: its session takes the request's changes, and the response has no partitions.
  void HandleThrottled(const RequestInfo& info, const protocol::FetchRequest& request,
                       Respond<protocol::FetchResponse> respond);
  // A full request closes the session that it names. Handle does this too.
  void CloseReplacedSession(const RequestInfo& info, const protocol::FetchRequest& request);

  size_t sessions() const { return followers_.size() + cache_.sessions(); }
  const FetchSessionCache& cache() const { return cache_; }
  void CheckInvariants() const;

 private:
  struct Follower {
    std::shared_ptr<FetchSession> session;
    std::string principal;
  };
  struct Continued {
    ErrorCode error = ErrorCode::kNone;
    std::shared_ptr<FetchSession> session = nullptr;  // null with an error, or if no partition is left
  };

  // Applies a consumer's incremental request to its session.
  Continued Continue(const RequestInfo& info, const protocol::FetchRequest& request);
  void HandleFollower(const Reader& reader, const RequestInfo& info, const protocol::FetchRequest& request,
                      Respond<protocol::FetchResponse> respond);

  const DataParts parts_;
  const std::shared_ptr<std::string> records_ = std::make_shared<std::string>();
  FetchSessionCache cache_;
  std::map<BrokerId, Follower> followers_;
  int32_t last_session_id_ = 0;
};

}  // namespace synod::broker::handlers
