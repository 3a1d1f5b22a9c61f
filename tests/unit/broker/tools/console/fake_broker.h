// A broker on loopback that knows only ApiVersions and Metadata.
#pragma once

#include <atomic>
#include <string>

#include "broker/protocol/headers.h"
#include "tests/support/eventually.h"
#include "tests/support/loopback_server.h"

namespace synod::console::topics {

// Its cluster has the topic "orders". It closes the connection after any other request.
class FakeBroker {
 public:
  std::string address() const { return "127.0.0.1:" + std::to_string(server_.port()); }
  int connections() const { return connections_; }
  int requests() const { return requests_; }
  bool AwaitRequests(int count) const {
    return testing::Eventually([&] { return requests_ >= count; });
  }
  // Later requests are read and not answered.
  void Freeze() { frozen_ = true; }

 private:
  using Server = testing::LoopbackServer;

  void Serve(int socket) {
    namespace protocol = broker::protocol;
    ++connections_;
    for (;;) {
      const std::string size = Server::Receive(socket, protocol::kFrameSizeBytes);
      if (size.size() < protocol::kFrameSizeBytes) return;
      const std::string frame = Server::Receive(socket, static_cast<size_t>(protocol::FrameSize(size)));
      const auto header = protocol::ParseRequestHeader(frame);
      std::string bytes;
      if (header && header->api_key == static_cast<int16_t>(protocol::ApiKey::kApiVersions)) {
        protocol::ApiVersionsResponse served;
        served.api_keys = {{static_cast<int16_t>(protocol::ApiKey::kMetadata), 0, 12}};
        protocol::AppendResponse(served, header->api_version, header->correlation_id, &bytes);
        if (!Server::Send(socket, bytes)) return;
        continue;
      }
      if (!header || header->api_key != static_cast<int16_t>(protocol::ApiKey::kMetadata)) return;
      ++requests_;
      if (frozen_) return Server::Drain(socket);
      protocol::MetadataResponse response;
      response.topics.emplace_back().name = "orders";
      protocol::AppendResponse(response, header->api_version, header->correlation_id, &bytes);
      if (!Server::Send(socket, bytes)) return;
    }
  }

  std::atomic<int> connections_ = 0;
  std::atomic<int> requests_ = 0;
  std::atomic<bool> frozen_ = false;
  Server server_{[this](int socket) { Serve(socket); }};  // last: it uses all of the above
};

}  // namespace synod::console::topics
