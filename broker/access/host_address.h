// The hosts of ACLs: one spelling for each IP address, however it is written, and address ranges (KIP-1276).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace synod::broker::access {

// As Java writes it: "10.0.0.1", also for "::ffff:10.0.0.1"; "0:0:0:0:0:0:0:1" for "::1". A zone ("%eth0") is dropped.
// nullopt: the text is not an address.
std::optional<std::string> CanonicalAddress(std::string_view text);

// Whether the host of an ACL is meant as an address range, valid or not.
inline bool IsRange(std::string_view host) { return host.find('/') != std::string_view::npos; }

// The IPv4 or IPv6 addresses that begin with the same bits.
struct AddressRange {
  std::array<uint16_t, 8> groups = {};  // IPv4 uses the first two
  uint8_t prefix_bits = 0;
  bool ipv6 = false;

  // "10.0.0.0/8" or "2001:db8::/32". Bits beyond the prefix are ignored.
  static std::optional<AddressRange> Parse(std::string_view text);
  // The range of a single address.
  static std::optional<AddressRange> OfAddress(std::string_view text);
  // Never across IPv4 and IPv6.
  bool Contains(const AddressRange& other) const;
};

}  // namespace synod::broker::access
