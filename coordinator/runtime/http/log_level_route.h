// The route that reads and changes the log level of a running server.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "coordinator/runtime/audit/record.h"
#include "coordinator/runtime/http/message.h"
#include "coordinator/runtime/http/server.h"

namespace synod::http {

inline constexpr char kLogLevelPath[] = "/log/level";

// A change is refused with 503 unless its audit line is synced first (A17).
struct LogLevelAudit {
  audit::Sink* sink = nullptr;                                                   // null while auditing is off
  std::function<std::vector<std::string>(const Request&)> identities = nullptr;  // optional
};

// GET returns {"level": "info"}; PUT with such a body changes the level until the process exits. A change is refused
// with 403 if it comes from a web page, or if the caller is neither authenticated nor on this machine.
//
// `is_authenticated` says whether a request has an identity that the operator has listed. It is null on a listener
// without authentication. With a `refusal`, callers on this machine must be authenticated too, or get that message.
Route LogLevelRoute(std::function<bool(const Request&)> is_authenticated = nullptr, LogLevelAudit audit = {},
                    std::string refusal = "");

}  // namespace synod::http
