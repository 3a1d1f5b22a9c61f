// The stores with which this server talks to its peers.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "coordinator/raft/transport/peer_security.h"
#include "coordinator/server/config/config.h"
#include "coordinator/tls/reloader.h"

namespace synod::server {

// For --check-config on a file with sslQuorum=true and no portUnification (A3).
inline constexpr char kPeerTlsSteps[] =
    "step: with sslQuorum=true this server cannot talk to peers that use plaintext, which includes every release "
    "without TLS, even one that started with this key. If there are such peers, restart each server three times:\n"
    "step: first with sslQuorum=false and portUnification=true, then with sslQuorum=true, then without "
    "portUnification\n";

// Without a reloader the stores are read only once.
absl::StatusOr<transport::PeerTlsOptions> LoadPeerTls(const ServerConfig& config, tls::Reloader* reloader);

// Why peers with the same trust store would refuse this server; empty if they would not. While portUnification is on,
// plaintext connections can hide such a problem.
std::string OwnCertificateWarning(const ServerConfig& config, const transport::PeerTlsOptions& options);

}  // namespace synod::server
