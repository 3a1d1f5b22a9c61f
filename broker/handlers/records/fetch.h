// Fetch: for consumers and for the brokers that follow this one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/handlers/records/fetch_session.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. Every follower has one session; consumers are told that there are none for them, and ask for
// everything each time.
class Fetch {
 public:
  explicit Fetch(const DataParts& parts) : parts_(parts) {}

  void Handle(const RequestInfo& info, const protocol::FetchRequest& request, Respond<protocol::FetchResponse> respond);
  size_t sessions() const { return sessions_.size(); }

 private:
  void HandleFollower(const Reader& reader, const RequestInfo& info, const protocol::FetchRequest& request,
                      Respond<protocol::FetchResponse> respond);

  const DataParts parts_;
  const std::shared_ptr<std::string> records_ = std::make_shared<std::string>();
  std::map<BrokerId, std::shared_ptr<FetchSession>> sessions_;
  int32_t last_session_id_ = 0;
};

}  // namespace synod::broker::handlers
