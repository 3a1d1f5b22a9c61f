// The schemes x509 and sasl, whose identities are established by a TLS handshake or a SASL exchange (A8). Which ids an
// ACL may name in them is part of state-machine version 4 and must not change (docs/internals/formats/command.md).
#pragma once

#include <string_view>

namespace synod::access {

inline constexpr char kX509Scheme[] = "x509";
inline constexpr char kSaslScheme[] = "sasl";

inline bool IsExternalScheme(std::string_view scheme) { return scheme == kX509Scheme || scheme == kSaslScheme; }

// A distinguished name in the syntax of RFC 2253 or RFC 1779, as Java's X500Principal takes it.
bool IsDistinguishedName(std::string_view text);

// A name without '@', or PRIMARY[/HOST]@REALM.
bool IsSaslName(std::string_view text);

}  // namespace synod::access
