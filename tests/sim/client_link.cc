#include "tests/sim/client_link.h"

#include <utility>

namespace synod::sim {

void ClientLink::ToServer(Task call) {
  there_.Carry([self = shared_from_this(), call = std::move(call)]() mutable {
    if (self->server_.alive.expired()) return;
    self->server_.loop->Post([self, call = std::move(call)]() mutable { std::move(call)(); });
  });
}

void ClientLink::ToClient(absl::AnyInvocable<void(LinkListener&)> call) {
  if (client_ == nullptr) return;
  back_.Carry([self = shared_from_this(), call = std::move(call)]() mutable {
    if (self->client_ != nullptr) call(*self->client_);
  });
}

namespace {

class NativeLink final : public ClientLink, public service::Connection {
 public:
  using ClientLink::ClientLink;

  void Open(service::ConnectRequest request) override {
    ToServer([this, request = std::move(request)]() mutable {
      id_ = server_.service->Open(this, {});
      if (id_.value() == 0) return OnClose(service::CloseReason::kOverloaded, "");
      keep_ = shared_from_this();  // the service holds a plain pointer until it is closed
      server_.service->Connect(id_, std::move(request));
    });
  }
  void Submit(service::Request request, Sequence confirmed_below) override {
    ToServer([this, request = std::move(request), confirmed_below]() mutable {
      if (!closed_) server_.service->Submit(id_, absl::MakeSpan(&request, 1), confirmed_below);
    });
  }
  void Ping(uint64_t number) override {
    ToServer([this, number] {
      if (!closed_) server_.service->Ping(id_, number);
    });
  }

  void OnConnected(const service::ConnectResult& result) override {
    ToClient([result](LinkListener& client) { client.OnConnected(result); });
  }
  void OnReply(service::Reply&& reply) override {
    ToClient([reply = std::move(reply)](LinkListener& client) mutable { client.OnReply(std::move(reply)); });
  }
  void OnNotification(const service::Notification& notification) override {
    ToClient([notification](LinkListener& client) { client.OnNotification(notification); });
  }
  void OnPong(uint64_t ping, Zxid) override {
    ToClient([ping](LinkListener& client) { client.OnPong(ping); });
  }
  void OnClose(service::CloseReason reason, std::string_view message) override {
    closed_ = true;
    ToClient([reason, message = std::string(message)](LinkListener& client) { client.OnClose(reason, message); });
    LetGo();
  }
  void OnFlowPause() override {
    ToClient([](LinkListener& client) { client.OnFlow(/*paused=*/true); });
  }
  void OnFlowResume() override {
    ToClient([](LinkListener& client) { client.OnFlow(/*paused=*/false); });
  }

 private:
  void ClosedByClient() override {
    if (std::exchange(closed_, true)) return;
    if (id_.value() != 0) server_.service->ConnectionClosed(id_, /*by_peer=*/true);
    LetGo();
  }
  // Freed after the callback returned to the service.
  void LetGo() {
    if (keep_ != nullptr) server_.loop->Post([keep = std::move(keep_)] {});
  }

  service::ConnectionId id_;
  bool closed_ = false;
  std::shared_ptr<ClientLink> keep_;
};

}  // namespace

std::shared_ptr<ClientLink> MakeNativeLink(World* world, Endpoint server, absl::Duration delay, LinkListener* client) {
  return std::make_shared<NativeLink>(world, std::move(server), delay, client);
}

}  // namespace synod::sim
