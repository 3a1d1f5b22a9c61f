#include "coordinator/migration/zkobserver/servers.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/printable.h"
#include "coordinator/raft/roster/server_line.h"

namespace synod::zkobserver {
namespace {

bool IsWildcardHost(const std::string& host) {
  return host == "0.0.0.0" || host.find_first_not_of("[0:]") == host.npos;
}

}  // namespace

absl::StatusOr<std::vector<SourceServer>> ParseConfiguration(std::string_view text, std::string_view own_host) {
  std::vector<SourceServer> servers;
  for (absl::string_view line : absl::StrSplit(Sv(text), '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (!absl::ConsumePrefix(&line, "server.")) continue;
    const std::pair<absl::string_view, absl::string_view> entry = absl::StrSplit(line, absl::MaxSplits('=', 1));
    SourceServer server;
    absl::StatusOr<roster::ServerLine> parsed = roster::ParseServerLine(absl::StripAsciiWhitespace(entry.second));
    if (!absl::SimpleAtoi(entry.first, &server.id)) parsed = absl::InvalidArgumentError("the id is not a number");
    if (!parsed.ok()) {
      return absl::InvalidArgumentError(
          Printable(absl::StrCat("cannot read \"server.", line, "\": ", parsed.status().message())));
    }
    server.host = IsWildcardHost(parsed->host) && !own_host.empty() ? std::string(own_host) : parsed->host;
    server.quorum_port = parsed->peer_port;
    server.election_port = parsed->election_port;
    server.voter = !parsed->observer;
    if (parsed->client_port != 0) {
      server.client_address =
          HostPort(IsWildcardHost(parsed->client_host) ? server.host : parsed->client_host, parsed->client_port);
    }
    servers.push_back(std::move(server));
  }
  std::sort(servers.begin(), servers.end(), [](const SourceServer& a, const SourceServer& b) { return a.id < b.id; });
  return servers;
}

std::string ServerName(const SourceServer& server) {
  const std::string address = Printable(HostPort(server.host, server.quorum_port));
  return server.id < 0 ? address : absl::StrCat("server ", server.id, " (", address, ")");
}

}  // namespace synod::zkobserver
