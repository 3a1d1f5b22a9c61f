// Reads Kafka's ssl.*, sasl.* and listener.name.* keys for the listeners that use them. Opens no file.
#pragma once

#include "absl/status/status.h"
#include "broker/server/config_keys.h"

namespace synod::broker::server {

// Fills config.security, after CompleteListeners, and adds the keys that have an effect to raw->used. InvalidArgument:
// a malformed value, or a key that asks for a protection that would not be given (A2).
absl::Status CompleteSecurity(RawConfig* raw);

}  // namespace synod::broker::server
