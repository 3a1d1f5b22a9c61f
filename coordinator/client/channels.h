// Opens the gRPC channels of one StreamLoop, in plaintext or over TLS.
#pragma once

#include <grpcpp/channel.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/client/host_names.h"
#include "coordinator/client/tls_options.h"
#include "coordinator/client/tls_relay.h"

namespace synod::client {

// One thread. It must outlive its channels.
class Channels {
 public:
  // A plaintext channel connects on demand and reconnects by itself. One over TLS is a single connection: it takes
  // calls at once, and has no connectivity state.
  struct Channel {
    std::shared_ptr<grpc::Channel> handle;
    std::unique_ptr<TlsRelay> relay;  // null: plaintext, or `failure`
    std::string failure;              // why no relay could be started; every call then fails
  };

  explicit Channels(TlsContext tls) : tls_(std::move(tls)) {}

  bool use_tls() const { return tls_ != nullptr; }
  // Connects to the first of `address.ips` that accepts.
  std::shared_ptr<Channel> Open(const ServerAddress& address, absl::Duration connect_timeout);

 private:
  // The loop must not wait for a relay's thread.
  void Retire(std::unique_ptr<TlsRelay> relay);

  const TlsContext tls_;
  std::vector<std::unique_ptr<TlsRelay>> stopping_;
};

}  // namespace synod::client
