// Requests of a client or a broker to brokers, as frames over connections of the simulated network.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/protocol/headers.h"
#include "coordinator/base/executor.h"
#include "tests/sim/brokers/wire.h"

namespace synod::sim {

// Belongs to one process and its loop. Destroyed, it calls nobody back.
class Calls {
 public:
  Calls(BrokerNetwork* network, NodeNumber self, Executor* loop) : network_(network), self_(self), loop_(loop) {}
  ~Calls();
  Calls(const Calls&) = delete;

  // Requests of one lane share a connection and are answered in order. `done` gets the answer, good until it returns;
  // Unavailable: no connection, or it broke; DeadlineExceeded: nothing came in time. Either ends the connection.
  template <typename Request>
  void Call(NodeNumber broker, int lane, const Request& request, int16_t version, absl::Duration timeout,
            absl::AnyInvocable<void(absl::StatusOr<const typename Request::Response*>)> done) {
    using Response = typename Request::Response;
    std::string frame;
    const int32_t id = NextId();
    broker::protocol::AppendRequest(request, version, id, "sim", &frame);
    Send({broker, lane}, id, std::move(frame), timeout,
         [version, done = std::move(done)](absl::StatusOr<std::string_view> answer) mutable {
           if (!answer.ok()) return done(answer.status());
           const absl::StatusOr<Response> response = broker::protocol::DecodeResponse<Response>(*answer, version);
           if (!response.ok()) return done(response.status());
           done(&*response);
         });
  }
  // The same on an idle lane, for a frame that was encoded with the correlation id `id`, which NextId gave.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string_view>)>;
  void Exchange(NodeNumber broker, int32_t id, std::string frame, absl::Duration timeout, Done done) {
    Send({broker, IdleLane(broker, 0)}, id, std::move(frame), timeout, std::move(done));
  }
  // As a client that gives the connection up. Whoever waits on it gets Cancelled, inside this call.
  void Close(NodeNumber broker, int lane) { Break({broker, lane}, absl::CancelledError("the client closed it")); }
  int32_t NextId() { return ++last_id_; }
  // A lane to the broker on which nothing waits.
  int IdleLane(NodeNumber broker, int first) const;

 private:
  using Line = std::pair<NodeNumber, int>;
  struct Connection {
    std::shared_ptr<Wire> wire;
    std::string received;
    std::deque<std::pair<int32_t, Done>> waiting;
  };
  void Send(Line line, int32_t id, std::string frame, absl::Duration timeout, Done done);
  void Received(Line line, const std::string& bytes);
  void Break(Line line, const absl::Status& why);

  BrokerNetwork* const network_;
  const NodeNumber self_;
  Executor* const loop_;
  std::map<Line, Connection> connections_;
  int32_t last_id_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace synod::sim
