// Requests to other brokers, over the inter-broker listener.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/protocol/peer_client.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/runner.h"
#include "coordinator/runtime/net/failure_filter.h"
#include "coordinator/runtime/net/io_threads.h"
#include "coordinator/runtime/net/tls_handshaker.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::broker::peers {

class Link;

// How this broker connects to the others (A15).
struct PeerSecurity {
  std::shared_ptr<tls::Context> tls = nullptr;            // null: no TLS
  std::shared_ptr<const auth::Mechanism> sasl = nullptr;  // the client side; null: no SASL
  std::string mechanism = {};                             // its name
};

// Loop thread only. Connections are made when a request needs one, and kept; a leader has as many as requests are out
// at once, mostly one.
class PeerFetches final : public protocol::PeerClient {
 public:
  struct Address {
    std::string host;
    uint16_t port = 0;
    bool operator==(const Address&) const = default;
  };
  // `address_of` tells where a broker is now; nullopt: it is not registered, or not with a listener that this broker
  // can use. `threads` read and write the sockets; with 0 the loop does. The loop outlives the object.
  PeerFetches(process::Loop* loop, std::function<std::optional<Address>(BrokerId)> address_of,
              process::NameLookUp look_up = process::SystemLookUp, PeerSecurity security = {}, size_t threads = 0);
  ~PeerFetches() override;
  PeerFetches(const PeerFetches&) = delete;

  void Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
             absl::AnyInvocable<void(Answer)> done) override;
  void Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                absl::AnyInvocable<void(const Frame&)> done) override;
  // The callback of a link. `buffer` holds the frame, and is null with an error.
  using Take = absl::AnyInvocable<void(const Frame& frame, ReceiveBuffer* buffer)>;
  // Requests that are `pipelined` share a connection, and wait for no others.
  void Ask(BrokerId broker, Encode encode, absl::Duration timeout, Take done, bool pipelined = false);
  // Whether a large response of the broker has begun to arrive.
  bool Receives(BrokerId broker) const;
  // Fails the requests that are out.
  void Abort();

  // Bounds the responses of another cluster (C9). Each pointer has one more owner for each that is being received.
  struct Limits {
    std::shared_ptr<void> large_answers = std::make_shared<char>();  // above Link::kWholeAnswerBytesMax
    std::shared_ptr<void> slow_answers = std::make_shared<char>();   // that have outlasted their timeout
  };
  // The brokers are those of another cluster, which the log calls `label`. REQUIRES: nothing was asked yet.
  void SetForeign(std::string label, std::shared_ptr<Limits> limits);
  // The destructor would wait for it, and a KDC that is down can take long.
  bool LoginRuns() const { return runner_ != nullptr && runner_->Busy(); }

 private:
  struct Peer {
    std::vector<std::shared_ptr<Link>> links;
    bool reachable = false;       // as last logged
    net::FailureFilter failures;  // logged since it was last reachable
  };

  // Logs the outcome of a connection if it changes what is known about the broker.
  void LogChange(BrokerId broker, const Address& address, const absl::Status& status);
  // A connection to the broker that takes the request, perhaps a new one. Null: it is not registered.
  std::shared_ptr<Link> LinkTo(BrokerId broker, bool pipelined);

  process::Loop* const loop_;
  const std::function<std::optional<Address>(BrokerId)> address_of_;
  process::NameResolver resolver_;
  const PeerSecurity security_;
  std::unique_ptr<net::TlsHandshaker> handshaker_;  // null without TLS
  std::unique_ptr<auth::Runner> runner_;            // null without SASL
  net::IoThreads io_threads_;
  std::map<BrokerId, Peer> peers_;
  std::string label_;
  std::shared_ptr<Limits> limits_;  // null: none
};

}  // namespace synod::broker::peers
