// Connects to the sources of links, with the client properties in synod.link.config.dir.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/peers/peer_fetches.h"
#include "broker/protocol/source_network.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::server {

// A link's file and stores are read again when the file changes, and every half minute while connections fail.
class LinkNetwork final : public protocol::SourceNetwork {
 public:
  // `threads` as for PeerFetches, for each link. The loop outlives the object.
  LinkNetwork(process::Loop* loop, std::string directory, size_t threads)
      : loop_(loop), directory_(std::move(directory)), threads_(threads) {}

  absl::StatusOr<std::vector<Address>> Bootstrap(const std::string& link) override;
  void Exchange(const std::string& link, BrokerId broker, const Address& address, protocol::PeerClient::Encode encode,
                absl::Duration timeout, Take done) override {
    Ask(link, broker, address, encode, timeout, /*pipelined=*/false, std::move(done));
  }
  void Pipeline(const std::string& link, BrokerId broker, const Address& address, protocol::PeerClient::Encode encode,
                absl::Duration timeout, Take done) override {
    Ask(link, broker, address, encode, timeout, /*pipelined=*/true, std::move(done));
  }
  bool Receives(const std::string& link, BrokerId broker) const override;

 private:
  struct Client {
    std::string link;
    std::shared_ptr<peers::PeerFetches::Limits> limits;  // shared with the link's retired clients
    std::filesystem::file_time_type modified;
    absl::StatusOr<std::vector<Address>> bootstrap;
    peers::PeerFetches::Address next;                 // of the request that is being sent
    std::unique_ptr<peers::PeerFetches> connections;  // null if the file is unusable
    std::set<BrokerId> brokers;                       // that were asked
    size_t requests = 0;                              // that are out
    bool used = true, failed = false;                 // since the last sweep
  };

  std::string PathOf(const std::string& link) const { return directory_ + "/" + link + ".properties"; }
  void Ask(const std::string& link, BrokerId broker, const Address& address, protocol::PeerClient::Encode encode,
           absl::Duration timeout, bool pipelined, Take done);
  Client* ClientOf(const std::string& link);
  absl::StatusOr<std::vector<Address>> Load(const std::string& link, Client* client);
  void Sweep();

  process::Loop* const loop_;
  const std::string directory_;
  const size_t threads_;
  std::map<std::string, std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Client>> retired_;  // until their requests are answered
  bool sweeping_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::server
