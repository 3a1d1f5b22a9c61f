#include "coordinator/server/offline/peer_probe.h"

#include <future>
#include <map>
#include <set>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/roster/roster.h"
#include "coordinator/raft/transport/probe.h"
#include "coordinator/server/peer_tls.h"

namespace synod::server {
namespace {

constexpr absl::Duration kPeerProbeTimeout = absl::Seconds(3);

// A line without a client part belongs to a server whose file has clientPort, normally the same as this one.
std::optional<std::string> ClientAddressOfPeer(const ServerConfig& config, ServerId peer) {
  const absl::StatusOr<roster::Roster> lines = roster::ParseRoster(config.membership);
  if (!lines.ok() || !lines->contains(ServerNumber(peer))) return std::nullopt;
  const roster::ServerLine& line = lines->at(ServerNumber(peer));
  const bool any_host = line.client_host.empty() || line.client_host == "0.0.0.0" || line.client_host == "[::]";
  return absl::StrCat(any_host ? line.host : line.client_host, ":",
                      line.client_port != 0 ? line.client_port : config.client_port);
}

// `srvr` needs no credentials and cannot be disabled.
std::optional<bool> HasQuorumBySrvr(const std::optional<std::string>& address) {
  if (!address) return std::nullopt;
  const auto until_closed = [](std::string_view) { return false; };
  const absl::StatusOr<std::string> answer = transport::Exchange(*address, "srvr", until_closed, kPeerProbeTimeout);
  if (!answer.ok()) return std::nullopt;
  if (absl::StrContains(*answer, "not currently serving") || absl::StrContains(*answer, "READ-ONLY")) return false;
  return absl::StrContains(*answer, "\nMode: ") ? std::optional(true) : std::nullopt;
}

PeerProbe ProbeOnePeer(const ServerConfig& config, const node::Seed& seed, const std::shared_ptr<tls::Context>& tls) {
  PeerProbe probe;
  probe.server = seed.server;
  probe.address = seed.address;
  const absl::StatusOr<transport::ProbeResult> result =
      transport::Probe(seed.address, config.id, seed.server, kPeerProbeTimeout, tls);
  if (!result.ok()) {
    probe.error = std::string(result.status().message());
    probe.reachable = probe.refused = absl::IsUnauthenticated(result.status());
    return probe;
  }
  probe.reachable = true;
  probe.ensemble = result->reply.ensemble;
  probe.lineage = result->reply.lineage;
  if (result->earlier_release) {
    probe.has_quorum = HasQuorumBySrvr(ClientAddressOfPeer(config, seed.server));
  } else {
    probe.has_quorum = result->reply.has_quorum;
    if (!probe.lineage.superseded()) probe.last = result->reply.last;
  }
  return probe;
}

}  // namespace

absl::StatusOr<std::vector<PeerProbe>> ProbePeers(const ServerConfig& config) {
  SYNOD_ASSIGN_OR_RETURN(const transport::PeerTlsOptions options, LoadPeerTls(config, nullptr));
  const std::shared_ptr<tls::Context> tls = options.dial_with_tls ? options.context : nullptr;
  std::vector<std::future<PeerProbe>> running;
  for (const node::Seed& seed : config.seeds) {
    if (seed.server == config.id) continue;
    running.push_back(std::async(std::launch::async, [&] { return ProbeOnePeer(config, seed, tls); }));
  }
  std::vector<PeerProbe> probes;
  probes.reserve(running.size());
  for (std::future<PeerProbe>& probe : running) probes.push_back(probe.get());
  return probes;
}

std::vector<std::string> FindOtherServersOnClientPorts(const ServerConfig& config,
                                                       const std::vector<PeerProbe>& peers) {
  std::set<std::string> addresses;
  if (config.client_port != 0) addresses.insert(HostPort(config.client_address, config.client_port));
  for (const PeerProbe& peer : peers) {
    const std::optional<std::string> address = ClientAddressOfPeer(config, peer.server);
    if (address && !peer.reachable) addresses.insert(*address);
  }
  std::map<std::string, std::future<std::optional<bool>>> answers;
  for (const std::string& address : addresses)
    answers[address] = std::async(std::launch::async, HasQuorumBySrvr, address);
  std::vector<std::string> found;
  for (auto& [address, answer] : answers) {
    if (answer.get().has_value()) found.push_back(address);
  }
  return found;
}

}  // namespace synod::server
