// How a broker reaches the source clusters of its links. The server implements it over sockets, and so does the
// simulator over its own network.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/protocol/peer_client.h"

namespace synod::broker::protocol {

// Loop thread only; so are the callbacks, which never run inside the call.
class SourceNetwork {
 public:
  struct Address {
    std::string host;
    uint16_t port = 0;
  };
  // `buffer` holds the frame, and may be null.
  using Take = absl::AnyInvocable<void(const PeerClient::Frame& frame, ReceiveBuffer* buffer)>;

  virtual ~SourceNetwork() = default;
  // The bootstrap servers in the link's file, at least one. An error says what is wrong with the file.
  virtual absl::StatusOr<std::vector<Address>> Bootstrap(const std::string& link) = 0;
  // As PeerClient::Exchange, with the link's credentials. A bootstrap server has a negative id.
  virtual void Exchange(const std::string& link, BrokerId broker, const Address& address, PeerClient::Encode encode,
                        absl::Duration timeout, Take done) = 0;
  // The same for one of many small requests, which share a connection and its round trips.
  virtual void Pipeline(const std::string& link, BrokerId broker, const Address& address, PeerClient::Encode encode,
                        absl::Duration timeout, Take done) {
    Exchange(link, broker, address, encode, timeout, std::move(done));
  }
  // Whether a large response of that broker has begun to arrive.
  virtual bool Receives(const std::string& /*link*/, BrokerId /*broker*/) const { return false; }
};

}  // namespace synod::broker::protocol
