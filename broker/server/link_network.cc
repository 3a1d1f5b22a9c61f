#include "broker/server/link_network.h"

#include <algorithm>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "broker/tools/client/security.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr absl::Duration kLinkSweepInterval = absl::Seconds(30);
constexpr size_t kBrokersOfOneClientMax = 600;  // each keeps a connection; with the bootstrap servers

std::filesystem::file_time_type ModifiedOrNever(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::last_write_time(path, ignored);
}

// "host:9092", "[::1]:9092" or "SSL://host:9093", as Kafka's clients take them.
absl::StatusOr<std::vector<LinkNetwork::Address>> ParseBootstrapServers(const std::string& text) {
  const absl::Status invalid = absl::InvalidArgumentError("bootstrap.servers must be a list of HOST:PORT");
  std::vector<LinkNetwork::Address> addresses;
  for (absl::string_view server : absl::StrSplit(text, absl::ByAnyChar(", \t"), absl::SkipEmpty())) {
    if (const size_t scheme = server.find("://"); scheme != absl::string_view::npos) server.remove_prefix(scheme + 3);
    const size_t colon = server.rfind(':');
    uint32_t port = 0;
    if (colon == absl::string_view::npos || !absl::SimpleAtoi(server.substr(colon + 1), &port) || port > UINT16_MAX)
      return invalid;
    addresses.push_back({std::string(absl::StripSuffix(absl::StripPrefix(server.substr(0, colon), "["), "]")),
                         static_cast<uint16_t>(port)});
  }
  if (addresses.empty()) return invalid;
  return addresses;
}

}  // namespace

absl::StatusOr<std::vector<LinkNetwork::Address>> LinkNetwork::Bootstrap(const std::string& link) {
  if (const auto known = clients_.find(link); known != clients_.end()) {
    if (known->second->modified != ModifiedOrNever(PathOf(link)))
      retired_.push_back(std::move(clients_.extract(known).mapped()));
  }
  return ClientOf(link)->bootstrap;
}

LinkNetwork::Client* LinkNetwork::ClientOf(const std::string& link) {
  std::unique_ptr<Client>& client = clients_[link];
  if (client == nullptr) {
    client = std::make_unique<Client>();
    client->link = link;
    const auto former = std::ranges::find(retired_, link, &Client::link);
    client->limits = former != retired_.end() ? (*former)->limits : std::make_shared<peers::PeerFetches::Limits>();
    client->modified = ModifiedOrNever(PathOf(link));
    client->bootstrap = Load(link, client.get());
    client->failed = !client->bootstrap.ok();
    if (client->failed)
      client->bootstrap = absl::UnavailableError(absl::StrCat(
          "cannot use ", PathOf(link), " (synod.link.config.dir): ", client->bootstrap.status().message()));
    if (!std::exchange(sweeping_, true)) loop_->PostAfter(kLinkSweepInterval, scope_.Bind([this] { Sweep(); }));
  }
  client->used = true;
  return client.get();
}

absl::StatusOr<std::vector<LinkNetwork::Address>> LinkNetwork::Load(const std::string& link, Client* client) {
  SYNOD_ASSIGN_OR_RETURN(const auto security, kafka::ReadSecurity(PathOf(link)));
  SYNOD_ASSIGN_OR_RETURN(auto addresses, ParseBootstrapServers(security->bootstrap_servers));
  client->connections = std::make_unique<peers::PeerFetches>(
      loop_, [client](BrokerId) { return std::optional(client->next); }, process::SystemLookUp,
      peers::PeerSecurity{security->tls, security->mechanism, security->mechanism_name}, threads_);
  client->connections->SetForeign("the source of link " + link, client->limits);
  return addresses;
}

bool LinkNetwork::Receives(const std::string& link, BrokerId broker) const {
  const auto receives = [&](const std::unique_ptr<Client>& client) {
    return client->link == link && client->requests > 0 && client->connections->Receives(broker);
  };
  const auto current = clients_.find(link);
  return (current != clients_.end() && receives(current->second)) || std::ranges::any_of(retired_, receives);
}

void LinkNetwork::Ask(const std::string& link, BrokerId broker, const Address& address,
                      protocol::PeerClient::Encode encode, absl::Duration timeout, bool pipelined, Take done) {
  Client* const client = ClientOf(link);
  absl::Status refusal = client->bootstrap.status();
  if (client->brokers.size() == kBrokersOfOneClientMax && !client->brokers.contains(broker))
    refusal =
        absl::UnavailableError(absl::StrCat("the source has lately named over ", kBrokersOfOneClientMax, " brokers"));
  client->failed |= !refusal.ok();
  if (!refusal.ok()) return loop_->Post([refusal, done = std::move(done)]() mutable { done(refusal, nullptr); });
  client->brokers.insert(broker);
  client->next = {address.host, address.port};
  ++client->requests;
  client->connections->Ask(
      broker, encode, timeout,
      [client, done = std::move(done)](const protocol::PeerClient::Frame& frame, ReceiveBuffer* buffer) mutable {
        --client->requests;
        client->failed |= !frame.ok();
        done(frame, buffer);
      },
      pipelined);
}

void LinkNetwork::Sweep() {
  // A response can take very long, and must not outlast its link. A callback may retire another client.
  for (size_t i = 0; i < retired_.size(); ++i) {  // NOLINT(modernize-loop-convert)
    if (retired_[i]->requests > 0 && !clients_.contains(retired_[i]->link)) retired_[i]->connections->Abort();
  }
  std::erase_if(retired_, [](const auto& client) {
    return client->requests == 0 && (client->connections == nullptr || !client->connections->LoginRuns());
  });
  for (auto& [link, client] : clients_) {
    if (!std::exchange(client->used, false) || client->failed) retired_.push_back(std::move(client));
  }
  std::erase_if(clients_, [](const auto& entry) { return entry.second == nullptr; });
  loop_->PostAfter(kLinkSweepInterval, scope_.Bind([this] { Sweep(); }));
}

}  // namespace synod::broker::server
