#include "tests/sim/ensemble_wire.h"

#include "coordinator/base/check.h"
#include "coordinator/server/frontdoor/grpc/convert.h"

namespace synod::sim {
namespace {

constexpr char kAddress[] = "10.0.0.1";
constexpr char kPeer[] = "ipv4:10.0.0.1:40000";

}  // namespace

// ---- SessionWire ----

void SessionWire::Open() {
  ToServer([this] { Begin(std::make_unique<frontdoor::SessionStream>(server_.grpc->environment(), this, kPeer)); });
}

void SessionWire::Send(std::string bytes) {
  ToServer([this, bytes = std::move(bytes)]() mutable {
    unread_.push_back(std::move(bytes));
    GoOnReading();
  });
}

void SessionWire::Read(v1::ClientMessage* into) {
  read_into_ = into;
  GoOnReading();
  if (gone_) Settle();
}

void SessionWire::GoOnReading() {
  if (gone_ || read_into_ == nullptr || unread_.empty()) return;
  SYNOD_CHECK(std::exchange(read_into_, nullptr)->ParseFromString(unread_.front()));
  unread_.pop_front();
  reactor_->OnReadDone(/*ok=*/true);
}

void SessionWire::EndReading() {
  if (std::exchange(read_into_, nullptr) != nullptr) reactor_->OnReadDone(/*ok=*/false);
}

void SessionWire::PeerGone() {
  if (!gone_ && !done_) reactor_->OnCancel();
  EnsembleWire::PeerGone();
}

// ---- WatchWire ----

void WatchWire::Open(const std::string& request) {
  v1::WatchRequest message;
  SYNOD_CHECK(message.ParseFromString(request));
  ToServer([this, message = std::move(message)]() mutable {
    Begin(std::make_unique<frontdoor::WatchReactor>(server_.grpc->environment(),
                                                    frontdoor::FromProto(&message, kAddress)));
    BindReactor(reactor_.get());
  });
}

void WatchWire::PeerGone() {
  if (!gone_ && !done_) reactor_->OnCancel();
  EnsembleWire::PeerGone();
}

void WatchWire::WriteAndFinish(const v1::WatchResponse*, grpc::WriteOptions, grpc::Status) {
  SYNOD_CHECK(false) << "our door does not use it";
}

}  // namespace synod::sim
