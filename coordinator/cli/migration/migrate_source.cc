#include "coordinator/cli/migration/migrate_source.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/cli/backup/backup_client.h"
#include "coordinator/cli/migration/zookeeper_peer.h"
#include "coordinator/client/client_socket.h"
#include "coordinator/client/server_list.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/raft/roster/server_line.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::cli {
namespace {

using SourceKeys = std::map<std::string, std::string>;

constexpr size_t kMaxFourLetterAnswer = 16 << 20;
constexpr char kStandaloneAdvice[] =
    "a standalone ZooKeeper server has no quorum port to mirror from; stop it and use `synod-coordinator "
    "--import-zookeeper`";

std::string BareHost(const std::string& host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

bool IsWildcardHost(const std::string& host) {
  return host.empty() || host == "0.0.0.0" || host == "::" || host == "0:0:0:0:0:0:0:0";
}

absl::StatusOr<SourceKeys> ParseSourceKeys(std::string_view text) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<process::Property> lines, process::ParseProperties(text));
  SourceKeys keys;
  for (process::Property& line : lines) keys[line.key] = std::move(line.value);
  return keys;
}

absl::StatusOr<SourceKeys> ReadSourceKeys(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadSmallFile(path);
  if (!text.ok())
    return absl::InvalidArgumentError(absl::StrCat(path, ": cannot open the file: ", text.status().message()));
  absl::StatusOr<SourceKeys> keys = ParseSourceKeys(*text);
  if (!keys.ok()) return absl::InvalidArgumentError(absl::StrCat(path, ": ", keys.status().message()));
  return keys;
}

// `own_host` replaces the wildcard address that a server may have in its own line.
absl::StatusOr<zkobserver::SourceServer> SourceServerOf(int64_t id, const std::string& value,
                                                        const std::string& own_host) {
  const absl::StatusOr<roster::ServerLine> line = roster::ParseServerLine(value);
  if (!line.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(id < 0 ? "" : absl::StrCat("server.", id, "="), "\"", value, "\": ", line.status().message()));
  }
  zkobserver::SourceServer server;
  server.id = id;
  server.host = IsWildcardHost(BareHost(line->host)) ? own_host : BareHost(line->host);
  server.quorum_port = line->peer_port;
  server.election_port = line->election_port;
  server.voter = !line->observer;
  if (line->client_port != 0) {
    const std::string host = BareHost(line->client_host);
    server.client_address = HostPort(IsWildcardHost(host) ? server.host : host, line->client_port);
  }
  return server;
}

absl::Status AddServerLines(const SourceKeys& keys, const std::string& own_host, MigrateSource* source) {
  for (const auto& [key, value] : keys) {
    if (!key.starts_with("server.")) continue;
    int64_t id = 0;
    if (!absl::SimpleAtoi(key.substr(key.find('.') + 1), &id) || id < 0)
      return absl::InvalidArgumentError(absl::StrCat("\"", key, "\" must be server.N with a number as N"));
    SYNOD_ASSIGN_OR_RETURN(zkobserver::SourceServer server, SourceServerOf(id, value, own_host));
    source->servers.push_back(std::move(server));
    if (const auto line = roster::ParseServerLine(value); line.ok() && line->secure_client)
      source->secure_ports.insert(absl::StrCat(line->secure_client_port));
  }
  return absl::OkStatus();
}

std::string SourceText(const std::vector<zkobserver::SourceServer>& servers) {
  return absl::StrJoin(servers, ",", [](std::string* out, const zkobserver::SourceServer& server) {
    if (server.id >= 0) absl::StrAppend(out, "server.", server.id, "=");
    absl::StrAppend(out, HostPort(server.host, server.quorum_port));
    if (server.election_port == 0) return;
    absl::StrAppend(out, ":", server.election_port, server.voter ? "" : ":observer");
    if (!server.client_address.empty()) absl::StrAppend(out, ";", server.client_address);
  });
}

// A relative path is relative to ZooKeeper's working directory, and a copied zoo.cfg has the paths of another host.
// ZooKeeper itself writes the file next to zoo.cfg.
std::string DynamicFilePath(const std::filesystem::path& named, const std::filesystem::path& config) {
  const std::filesystem::path beside = config.parent_path() / named.filename();
  std::error_code error;
  return !std::filesystem::exists(named, error) && std::filesystem::exists(beside, error) ? beside : named;
}

absl::StatusOr<MigrateSource> SourceFromKeys(const SourceKeys& keys, const std::string& path) {
  const tls::Lookup lookup = [&keys](const std::string& key) {
    const auto found = keys.find(key);
    return found == keys.end() ? std::nullopt : std::optional(found->second);
  };
  const auto enabled = [&](const char* key) { return absl::EqualsIgnoreCase(lookup(key).value_or(""), "true"); };
  MigrateSource source;
  source.keys = keys;
  source.local_sessions = enabled("localSessionsEnabled");
  SYNOD_RETURN_IF_ERROR(AddServerLines(keys, "localhost", &source));
  if (const std::optional<std::string> dynamic = lookup("dynamicConfigFile"); dynamic && source.servers.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const SourceKeys lines, ReadSourceKeys(DynamicFilePath(*dynamic, path)));
    SYNOD_RETURN_IF_ERROR(AddServerLines(lines, "localhost", &source));
  }
  if (source.servers.empty())
    return absl::FailedPreconditionError(absl::StrCat("it has no server.N lines; ", kStandaloneAdvice));
  if (enabled("quorum.auth.serverRequireSasl")) {
    return absl::FailedPreconditionError(
        "quorum.auth.serverRequireSasl=true, and the mirror does not support quorum SASL; set it to false on "
        "ZooKeeper's servers for the migration, or use `synod-coordinator --import-zookeeper`");
  }
  // Servers on different hosts nearly always share the clientPort.
  uint32_t port = 0;
  if (absl::SimpleAtoi(lookup("clientPort").value_or(""), &port) && port > 0 && port <= UINT16_MAX) {
    for (zkobserver::SourceServer& server : source.servers) {
      const auto same_host = [&](const zkobserver::SourceServer& other) { return other.host == server.host; };
      if (server.client_address.empty() && std::count_if(source.servers.begin(), source.servers.end(), same_host) == 1)
        server.client_address = HostPort(server.host, static_cast<uint16_t>(port));
    }
  }
  if (enabled("sslQuorum")) {
    SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, tls::ReadZooKeeperSettings("quorum", "ssl.quorum.", lookup));
    SYNOD_ASSIGN_OR_RETURN(source.tls, tls::Context::Load(std::move(settings), tls::Role::kClient));
  }
  return source;
}

absl::StatusOr<MigrateSource> SourceFromFile(const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const SourceKeys keys, ReadSourceKeys(path));
  absl::StatusOr<MigrateSource> source = SourceFromKeys(keys, path);
  if (!source.ok()) return absl::Status(source.status().code(), absl::StrCat(path, ": ", source.status().message()));
  std::error_code error;
  source->text = std::filesystem::absolute(path, error).lexically_normal();
  return source;
}

// `conf` comes first, because reading /zookeeper/config opens a session.
absl::StatusOr<MigrateSource> SourceFromClientPort(const std::string& address, const std::vector<std::string>& all,
                                                   absl::Duration timeout) {
  MigrateSource source;
  source.client_addresses = all;
  const std::string host = client::HostOf(address);
  const SourceKeys conf = ParseSourceKeys(AskFourLetters(address, "conf", timeout).value_or("")).value_or(SourceKeys());
  SYNOD_RETURN_IF_ERROR(AddServerLines(conf, host, &source));
  if (source.servers.empty() && conf.contains("quorumPort")) {
    // ZooKeeper 3.4 tells only its own port.
    for (const std::string& each : all) {
      SourceKeys own = ParseSourceKeys(AskFourLetters(each, "conf", timeout).value_or("")).value_or(SourceKeys());
      const std::string own_host = client::HostOf(each);
      const std::string line = absl::StrCat("0.0.0.0:", own["quorumPort"], ":", own["electionPort"], ";", each);
      int64_t id = 0;
      if (!absl::SimpleAtoi(own["serverId"], &id)) return absl::UnavailableError(each + " does not answer `conf`");
      SYNOD_ASSIGN_OR_RETURN(source.servers.emplace_back(), SourceServerOf(id, line, own_host));
    }
  }
  if (source.servers.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<ZooKeeperPeer> peer, ZooKeeperPeer::Connect(address, {}, timeout));
    const absl::StatusOr<std::vector<PeerNode>> read = peer->Read({"/zookeeper/config"});
    if (read.ok() && !read->front().missing) {
      SYNOD_ASSIGN_OR_RETURN(const SourceKeys lines, ParseSourceKeys(read->front().data.value_or("")));
      SYNOD_RETURN_IF_ERROR(AddServerLines(lines, host, &source));
    }
  }
  if (!source.servers.empty()) return source;
  return absl::FailedPreconditionError(
      address + " gives its servers neither in `conf` nor in /zookeeper/config; give the quorum addresses or zoo.cfg");
}

// Only the leader listens on its quorum port, and it does not answer `srvr` there.
absl::StatusOr<MigrateSource> SourceFromAddresses(const std::vector<std::string>& addresses, absl::Duration timeout) {
  std::vector<std::string> errors;
  bool client_ports = false;
  for (const std::string& address : addresses) {
    const absl::StatusOr<std::string> answer = AskFourLetters(address, "srvr", timeout);
    if (!answer.ok()) {
      errors.push_back(absl::StrCat(address, ": ", answer.status().message()));
    } else if (absl::StrContains(absl::AsciiStrToLower(answer->substr(0, answer->find('\n'))), "synod")) {
      return absl::InvalidArgumentError(address + " is a Synod coordinator; Synod's addresses belong in --servers");
    } else if (absl::StrContains(*answer, "Mode: standalone")) {
      return absl::FailedPreconditionError(absl::StrCat(address, ": ", kStandaloneAdvice));
    } else if (absl::StrContains(*answer, "not currently serving")) {
      client_ports = true;
      errors.push_back(address + ": it is not serving requests");
    } else if (absl::StrContains(*answer, "Mode: ") || absl::StrContains(*answer, "whitelist")) {
      return SourceFromClientPort(address, addresses, timeout);
    }
  }
  if (client_ports || errors.size() == addresses.size())
    return absl::UnavailableError("ZooKeeper is unavailable: " + JoinServerErrors(errors));
  MigrateSource source;
  for (const std::string& address : addresses) {
    SYNOD_ASSIGN_OR_RETURN(source.servers.emplace_back(), SourceServerOf(-1, address, "localhost"));
  }
  return source;
}

// ZooKeeper's clients accept a host without a port.
std::string WithClientPorts(const std::string& text) {
  const size_t chroot = std::min(text.find('/'), text.size());
  std::vector<std::string> hosts = absl::StrSplit(text.substr(0, chroot), ',', absl::SkipWhitespace());
  for (std::string& host : hosts) {
    absl::StripAsciiWhitespace(&host);
    if (host.find(':') == std::string::npos || host.ends_with(']')) host += ":2181";
  }
  return absl::StrJoin(hosts, ",") + text.substr(chroot);
}

absl::StatusOr<MigrateSource> SourceFromList(const std::string& text, absl::Duration timeout) {
  MigrateSource source;
  SourceKeys lines;
  size_t entries = 0;
  for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    ++entries;
    const std::string entry(absl::StripAsciiWhitespace(part));
    const absl::StatusOr<roster::ServerLine> line = roster::ParseServerLine(entry);
    if (const size_t equals = entry.find('='); entry.starts_with("server.") && equals != std::string::npos) {
      if (!lines.emplace(entry.substr(0, equals), entry.substr(equals + 1)).second)
        return absl::InvalidArgumentError(entry.substr(0, equals) + " is given twice");
    } else if (line.ok() && line->election_port != 0) {
      SYNOD_ASSIGN_OR_RETURN(source.servers.emplace_back(), SourceServerOf(-1, entry, "localhost"));
    }
  }
  SYNOD_RETURN_IF_ERROR(AddServerLines(lines, "localhost", &source));
  if (source.servers.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const client::ServerList list, client::ServerList::Parse(WithClientPorts(text)));
    SYNOD_ASSIGN_OR_RETURN(source, SourceFromAddresses(list.addresses, timeout));
    source.chroot = list.chroot.root();
  } else if (source.servers.size() != entries) {
    return absl::InvalidArgumentError("give every server as HOST:PORT, or every server with its election port");
  }
  source.text = SourceText(source.servers);
  return source;
}

}  // namespace

absl::StatusOr<std::string> AskFourLetters(const std::string& address, std::string_view command,
                                           absl::Duration timeout) {
  const client::WaitLimit limit{client::MonotonicNow() + timeout};
  SYNOD_ASSIGN_OR_RETURN(const client::Descriptor socket, client::ConnectSocket(address, limit));
  if (send(socket.get(), command.data(), command.size(), MSG_NOSIGNAL) < 0)
    return absl::UnavailableError("the connection was closed");
  // A quorum port waits for more until it reads the end. Netty may drop its answer if the end comes early.
  if (!client::AwaitSocket(socket.get(), POLLIN, {client::MonotonicNow() + std::min(timeout / 2, absl::Seconds(2))}))
    shutdown(socket.get(), SHUT_WR);
  std::string answer;
  while (answer.size() < kMaxFourLetterAnswer) {
    if (!client::AwaitSocket(socket.get(), POLLIN, limit)) return absl::UnavailableError("no response in time");
    char buffer[4096];
    const ssize_t got = recv(socket.get(), buffer, sizeof buffer, MSG_DONTWAIT);
    if (got <= 0) break;
    answer.append(buffer, static_cast<size_t>(got));
  }
  return answer;
}

absl::StatusOr<MigrateSource> ResolveSource(const std::string& text, absl::Duration timeout) {
  std::error_code error;
  const bool file = text.find(':') == std::string::npos
                        ? text.starts_with('/') || text.starts_with('.') || text.ends_with(".cfg") ||
                              text.ends_with(".properties") || std::filesystem::is_regular_file(text, error)
                        : std::filesystem::is_regular_file(text, error);
  SYNOD_ASSIGN_OR_RETURN(MigrateSource source, file ? SourceFromFile(text) : SourceFromList(text, timeout));
  if (source.client_addresses.empty()) {
    for (const zkobserver::SourceServer& server : source.servers) {
      if (!server.client_address.empty()) source.client_addresses.push_back(server.client_address);
    }
  }
  return source;
}

}  // namespace synod::cli
