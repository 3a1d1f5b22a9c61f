// Asks a running server about its ensemble, without becoming its peer (K4).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/tls/context.h"

namespace synod::transport {

// Both block the calling thread. `timeout` applies to each step: resolving, connecting, and waiting for the answer.

// Connects to "host:port", sends `request`, and reads until `complete` accepts the answer or the other end closes.
absl::StatusOr<std::string> Exchange(const std::string& address, std::string_view request,
                                     const std::function<bool(std::string_view)>& complete, absl::Duration timeout,
                                     const std::shared_ptr<tls::Context>& tls = nullptr);

struct ProbeResult {
  interfaces::ProbeReply reply;
  // The server's release knows no probes. Only reply.ensemble is known, and only if it lists the asker as a peer.
  bool earlier_release = false;
};
// Asks server `peer` at its peer address, on behalf of server `self`. It uses TLS if `tls` is not null.
// Unauthenticated: a server is running there, but one side does not accept the other. Any other error: it did not
// answer.
absl::StatusOr<ProbeResult> Probe(const std::string& address, ServerId self, ServerId peer, absl::Duration timeout,
                                  const std::shared_ptr<tls::Context>& tls = nullptr);

}  // namespace synod::transport
