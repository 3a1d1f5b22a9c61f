// The JSON shapes and errors that the znode operations share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "coordinator/base/ids.h"
#include "coordinator/runtime/http/message.h"
#include "coordinator/server/console/json.h"
#include "coordinator/server/console/parameters.h"
#include "coordinator/server/service/request.h"
#include "coordinator/state/tree/stat.h"

namespace synod::console::znodes {

inline constexpr std::pair<uint32_t, char> kPermissionLetters[] = {
    {access::kCreate, 'c'}, {access::kDelete, 'd'}, {access::kRead, 'r'}, {access::kWrite, 'w'}, {access::kAdmin, 'a'}};

Json StatJson(const tree::Stat& stat);
// Null for session 0.
Json SessionJson(SessionId session);
Json ChangeJson(service::NotificationType type, std::string_view path, Zxid zxid);

// Status 400 if a parameter or the path is invalid. `sequential`: a sequence number will be appended to the path.
std::optional<http::Response> Refusal(const Parameters& parameters, std::string_view path, bool sequential = false);

// What was tried, for the message of an error.
struct Attempt {
  std::string_view verb;  // "read"
  std::string_view path;
  std::string_view permission = "READ permission on it";
  uint64_t deleted = 0;  // by the earlier batches of the same request
};

// The response for a failed reply. The reply's message, if it has one, replaces the usual explanation of its error.
http::Response ReplyFailure(const Attempt& attempt, const service::Reply& reply);
// A reply that has failed in this way, and changed nothing.
service::Reply FailedReply(tree::Error error, std::string_view message = {});

}  // namespace synod::console::znodes
