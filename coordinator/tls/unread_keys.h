// Recognizes a key that no reader in settings.h took, but that must not be ignored (A2).
#pragma once

#include <string_view>

namespace synod::tls {

// Whether the key would narrow whom an endpoint trusts, in any spelling of ZooKeeper, Kafka or librdkafka.
bool NarrowsTrust(std::string_view key, std::string_view value);

inline constexpr char kUnreadTrustKey[] =
    "TLS does not read this key, so more would be trusted than it asks for; spell it as in docs/tls.md#keys, or remove "
    "it";

}  // namespace synod::tls
