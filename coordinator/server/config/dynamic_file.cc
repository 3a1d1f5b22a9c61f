#include "coordinator/server/config/dynamic_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/server_number.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {
namespace {

// A server with only a secure port counts too: a changed line must not open a plaintext port at its next start.
bool NamesClientAddress(const ServerConfig& config) {
  if (HasOnlySecurePort(config)) return true;
  return std::any_of(config.given.begin(), config.given.end(), [](const auto& entry) {
    const std::string key = CanonicalKey(entry.first);
    return key == "clientPort" || key == "clientPortAddress";
  });
}

void CopyPeerPart(const roster::ServerLine& from, roster::ServerLine* to) {
  to->host = from.host;
  to->peer_port = from.peer_port;
  to->election_port = from.election_port;
}

void CopyClientPart(const roster::ServerLine& from, roster::ServerLine* to) {
  // The roster shows a missing host as 0.0.0.0, but in the own line it means the default, which is loopback.
  if (!to->client_host.empty() || from.client_host != "0.0.0.0") to->client_host = from.client_host;
  to->client_port = from.client_port;
}

// 0 or errno. Closes the descriptor.
}  // namespace

DynamicFile::DynamicFile(const ServerConfig& config)
    : self_(ServerNumber(config.id)), client_address_in_main_file_(NamesClientAddress(config)), file_(config.servers) {}

bool DynamicFile::Update(const roster::Roster& committed) {
  if (!committed.contains(self_)) return false;
  roster::Roster next = committed;
  for (auto& [server, line] : next) {
    const auto in_file = file_.find(server);
    if (in_file == file_.end()) continue;
    roster::ServerLine merged = in_file->second;
    merged.observer = line.observer;
    if (const auto before = previous_.find(server); before != previous_.end()) {
      const roster::ServerLine& old = before->second;
      if (roster::PeerAddress(old) != roster::PeerAddress(line) || old.election_port != line.election_port)
        CopyPeerPart(line, &merged);
      const bool client_changed = old.client_host != line.client_host || old.client_port != line.client_port;
      if (client_changed && !(server == self_ && client_address_in_main_file_)) CopyClientPart(line, &merged);
    }
    line = std::move(merged);
  }
  // A kept address may have passed to another server, and a file with two equal addresses is refused.
  for (auto& [server, line] : next) {
    const auto same_address = [address = roster::PeerAddress(line)](const auto& other) {
      return roster::PeerAddress(other.second) == address;
    };
    if (std::count_if(next.begin(), next.end(), same_address) == 1) continue;
    for (auto& [other, other_line] : next) CopyPeerPart(committed.at(other), &other_line);
    break;
  }
  previous_ = committed;
  return std::exchange(file_, next) != next;
}

std::string DynamicFile::Text() const {
  std::string text;
  for (const auto& [server, line] : file_) {
    std::string row = roster::MembershipLine(server, line);
    if (line.client_host.empty()) absl::StrReplaceAll({{";0.0.0.0:", ";"}}, &row);
    if (line.secure_client) {
      absl::StrAppend(&row, line.client_port == 0 ? ";;" : ";", line.secure_client_host,
                      line.secure_client_host.empty() ? "" : ":", line.secure_client_port);
    }
    absl::StrAppend(&text, row, "\n");
  }
  return text;
}

}  // namespace synod::server
