// One spelling for each IP address, so that an ACL's host matches however it and the socket's address are written.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace synod::broker::access {

// As Java writes it: "10.0.0.1", also for "::ffff:10.0.0.1"; "0:0:0:0:0:0:0:1" for "::1". A zone ("%eth0") is dropped.
// nullopt: the text is not an address.
std::optional<std::string> CanonicalAddress(std::string_view text);

}  // namespace synod::broker::access
