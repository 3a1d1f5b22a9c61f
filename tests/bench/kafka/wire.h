// Pipelined requests of broker/protocol on a blocking socket, for the modes that do not use librdkafka.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "broker/protocol/headers.h"
#include "tests/bench/measure.h"

namespace synod::bench {

template <typename Request>
std::string RequestFrame(const Request& request, int16_t version, int32_t correlation_id = 0) {
  std::string frame;
  broker::protocol::AppendRequest(request, version, correlation_id, "kafka_load", &frame);
  return frame;
}

// Fails if the frame is malformed.
template <typename Response>
Response ResponseOf(std::string_view frame, int16_t version) {
  auto response = broker::protocol::DecodeResponse<Response>(frame, version);
  if (!response.ok()) Fail(response.status().ToString());
  return *std::move(response);
}

// Of "host:port,host:port".
std::pair<std::string, int> FirstBroker(const std::string& brokers);

// A connection to one broker. Fails on every error: nothing is retried.
class Connection {
 public:
  Connection(const std::string& host, int port);
  ~Connection();
  Connection(const Connection&) = delete;

  void Send(std::string_view frames);
  // The next whole reply without its length; blocks if `wait`. Empty: there is none yet. Valid until the next call.
  std::string_view Receive(bool wait);
  template <typename Request>
  typename Request::Response Call(const Request& request, int16_t version) {
    Send(RequestFrame(request, version));
    return ResponseOf<typename Request::Response>(Receive(true), version);
  }
  void WaitUntilClosed() const;
  int fd() const { return fd_; }

 private:
  int fd_ = -1;
  std::string in_;
  size_t read_ = 0;  // bytes of in_ that were handed out
};

}  // namespace synod::bench
