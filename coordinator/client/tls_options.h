// What the options of a client need to ask for TLS.
#pragma once

#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "coordinator/tls/settings.h"

namespace synod::tls {
class Context;
}  // namespace synod::tls

namespace synod::client {

// Loaded key and trust stores, which any number of clients can share. Null means plaintext.
using TlsContext = std::shared_ptr<tls::Context>;

// Reads and checks the stores; null without settings. The error names the file and what is wrong with it. Clients read
// the files again when they connect, and keep the old stores while the new ones are unusable.
absl::StatusOr<TlsContext> LoadTls(const std::optional<tls::Settings>& settings);

// Reads the files of a context of LoadTls again if they have changed; every new connection does this. An error says
// why the old stores stay in use. It does nothing for other contexts. Any thread.
absl::Status RefreshTls(tls::Context* context);

}  // namespace synod::client
