// Canonical names of address ranges, so that equal ranges compare equal as text. Defined in schemes.cc.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace synod::access {

// "10.1.0.0/16" of "10.1.2.3/16", and "2001:db8::1/128" of "2001:DB8:0::1". nullopt: not an id of the scheme ip.
std::optional<std::string> CanonicalRange(std::string_view range);

// The canonical range of `bits` bits that holds the address. nullopt: no address, or one with fewer bits.
std::optional<std::string> RangeAround(std::string_view address, size_t bits);

}  // namespace synod::access
