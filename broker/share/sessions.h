// ShareFetch and ShareAcknowledge: the table of a broker's share sessions, and the translation of both requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "broker/handlers/dispatch/handler.h"
#include "broker/model/holdings.h"
#include "broker/protocol/messages.h"
#include "broker/share/idle_groups.h"
#include "broker/share/session.h"

namespace synod::broker::share {

// Loop thread only. A session belongs to one principal, and ends with the connection that opened it.
class Sessions {
 public:
  Sessions(const handlers::DataParts& data, LetterRoutes routes) : world_(data, std::move(routes)) {}

  void Fetch(const handlers::RequestInfo& info, const protocol::ShareFetchRequest& request,
             handlers::Respond<protocol::ShareFetchResponse> respond);
  void Acknowledge(const handlers::RequestInfo& info, const protocol::ShareAcknowledgeRequest& request,
                   handlers::Respond<protocol::ShareAcknowledgeResponse> respond);
  void OnConnectionClosed(uint64_t connection);

  size_t size() const { return sessions_.size(); }
  uint64_t refusals() const { return refusals_; }
  const Holdings& held_sessions() const { return members_; }
  const Holdings& held_partitions() const { return partitions_; }
  const ShareWorld& world() const { return world_; }

  void CheckInvariants() const;

 private:
  using Key = std::tuple<std::string, std::string, std::string>;  // group, member and principal
  struct Row {
    std::unique_ptr<Session> session;
    uint64_t connection = 0;
    int32_t epoch = 0;  // of the next request
    std::string holder = {};
    size_t partitions = 0;  // as counted in partitions_
    size_t unreadable = 0;  // partitions that were so when they were added, since the session was last opened
    std::optional<absl::Duration> incomplete_since = {};  // it has left out partitions that its member asked for
  };
  using Rows = std::map<Key, Row>;

  // Checks the request, and finds or opens its session.
  template <typename Request>
  EntryResult Admit(const handlers::RequestInfo& info, const Request& request, Rows::iterator* row);
  template <typename Request>
  void Handle(const handlers::RequestInfo& info, const Request& request,
              handlers::Respond<typename Request::Response> respond);
  // Whether there is room for what the request adds. `row` is null if it has no session yet.
  EntryResult AdmitGrowth(const handlers::RequestInfo& info, const protocol::ShareFetchRequest& request,
                          const Row* row);
  void AddPartitions(const handlers::RequestInfo& info, const protocol::ShareFetchRequest& request, Row* row,
                     Reply* reply);
  void Close(Rows::iterator row, const std::shared_ptr<Reply>& reply);

  ShareWorld world_;
  IdleGroups idle_groups_{&world_};
  Rows sessions_;
  Holdings members_;  // counts sessions_
  Holdings partitions_;
  Holder last_holder_ = 0;
  uint64_t refusals_ = 0;
};

}  // namespace synod::broker::share
