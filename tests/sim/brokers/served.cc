#include "tests/sim/brokers/served.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/protocol/headers.h"
#include "coordinator/base/check.h"
#include "tests/sim/brokers/tenant.h"

namespace synod::sim {

Served::Served(Executor* loop, broker::handlers::Dispatch* dispatch, std::shared_ptr<Wire> wire)
    : loop_(loop),
      wire_(std::move(wire)),
      connection_(&limits_, dispatch,
                  {"sim", "PLAINTEXT", "", wire_->caller() == kTenantNode ? "User:tenant" : broker::access::kAnonymous},
                  this) {}

void Served::Received(const std::string& bytes) {
  namespace protocol = broker::protocol;
  const auto header = protocol::ParseRequestHeader(
      std::string_view(bytes).substr(std::min<size_t>(bytes.size(), protocol::kFrameSizeBytes)));
  ends_transaction_ = header && header->api_key == static_cast<int16_t>(protocol::ApiKey::kEndTxn);
  input_ += bytes;
  Turn();
}

void Served::Wake() {
  if (std::exchange(woken_, true)) return;
  loop_->Post([this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired()) return;
    woken_ = false;
    Turn();
  });
}

void Served::Turn() {
  if (closed_) return;
  connection_.Continue();
  while (!input_.empty() && connection_.wants_input()) {
    const absl::Span<char> room = connection_.Room(absl::MakeSpan(scratch_));
    const size_t bytes = std::min(room.size(), input_.size());
    std::memcpy(room.data(), input_.data(), bytes);
    input_.erase(0, bytes);
    connection_.Received(room, bytes);
  }
  std::string out;
  while (connection_.unsent_bytes() > 0) {
    size_t sent = 0;
    for (const std::string_view piece : connection_.Unsent()) {
      out += piece;
      sent += piece.size();
    }
    connection_.Sent(sent);
  }
  if (!out.empty()) wire_->Send(1, std::move(out));
  if (connection_.finished()) {
    // The clients have pools of connections, and could not tell this from a fault of the network.
    SYNOD_CHECK(!ends_transaction_) << "an EndTxn was not answered (T13): " << connection_.why();
    closed_ = true;
    wire_->Close(1);
  } else if (connection_.CanContinue()) {
    Wake();
  }
}

}  // namespace synod::sim
