// Who a Kafka client is, in the form that ACLs and quotas name it.
#pragma once

#include <string_view>

namespace synod::broker::access {

// A principal is this prefix and a name: "User:alice".
inline constexpr std::string_view kUserPrefix = "User:";
// A client that has not authenticated, on a listener that allows that.
inline constexpr char kAnonymous[] = "User:ANONYMOUS";

}  // namespace synod::broker::access
