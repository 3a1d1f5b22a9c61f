// The route that reads and changes the log level of a running server.
#pragma once

#include <functional>

#include "coordinator/http/message.h"
#include "coordinator/http/server.h"

namespace synod::http {

inline constexpr char kLogLevelPath[] = "/log/level";

// GET returns {"level": "info"}; PUT with such a body changes the level until the process exits. A change is refused
// with 403 if it comes from a web page, or if the caller is neither authenticated nor on this machine.
//
// `is_authenticated` says whether a request has an identity that the operator has listed. It is null on a listener
// without authentication.
Route LogLevelRoute(std::function<bool(const Request&)> is_authenticated = nullptr);

}  // namespace synod::http
