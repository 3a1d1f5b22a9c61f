// What clients send over gRPC, to a server of one that applies what it is asked. One client at a time has the Session
// stream; unary calls and Watch streams stand beside it.
//
//   input := { u8 what , blob message if it takes one }*
#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/client/convert.h"
#include "coordinator/client/requests.h"
#include "coordinator/server/frontdoor/grpc/convert.h"
#include "coordinator/server/frontdoor/grpc/status_map.h"
#include "tests/fuzz/lone_server.h"
#include "tests/fuzz/messages.h"
#include "tests/fuzz/targets.h"
#include "tests/sim/ensemble_wire.h"

namespace synod::fuzz {
namespace {

constexpr char kPeerAddress[] = "10.0.0.1";
constexpr int kClientStepsMax = 24;

enum class ClientStep : uint8_t {
  kSession,  // a ClientMessage on the Session stream
  kCall,     // a CallRequest
  kWatch,    // a WatchRequest
  kBreak,    // the Session stream; the next message opens another one
  kWait,     // for half a second
  kCount
};

// What a client needs to come back to its session.
struct Ticket {
  int64_t session = 0;
  std::string password;
};

// A client at its Session stream. The server's end is the real one.
class SessionClient {
 public:
  SessionClient(sim::World* world, const sim::Endpoint& server, Ticket* ticket) : ticket_(ticket) {
    sim::SessionWire::Client end;
    end.loop = server.loop;
    end.on_started = [] {};
    end.on_message = [this](v1::ServerMessage& message) { Hear(message); };
    end.on_ended = [this](const absl::Status&) { open_ = false; };
    wire_ = std::make_shared<sim::SessionWire>(world, server, absl::ZeroDuration(), std::move(end));
    wire_->Open();
  }

  bool open() const { return open_; }

  void Say(v1::ClientMessage* message) {
    if (!std::exchange(connect_sent_, true)) {
      // Nobody guesses a password: an empty one stands for that of the last session.
      v1::Connect* const connect = message->mutable_connect();
      if (connect->session_id() != 0 && connect->password().empty()) {
        connect->set_session_id(ticket_->session);
        connect->set_password(ticket_->password);
      }
    } else {
      for (const v1::Request& request : message->requests()) unanswered_.push_back(request.id());
      if (message->ping() != 0) pings_.push_back(message->ping());
    }
    wire_->Send(message->SerializeAsString());
  }
  void Break() {
    if (std::exchange(open_, false)) wire_->Cancel(/*silently=*/false);
  }
  // Some seconds after the last message.
  void CheckAnswered() const {
    if (!open_ || !connect_sent_) return;
    SYNOD_CHECK(connected_) << "neither taken nor refused";
    SYNOD_CHECK(unanswered_.empty()) << unanswered_.front() << " has no answer";
    SYNOD_CHECK(pings_.empty()) << "a ping has no answer";
  }

 private:
  void Hear(const v1::ServerMessage& message) {
    CheckReadable(message);
    if (message.has_connected()) {
      SYNOD_CHECK(!std::exchange(connected_, true));
      *ticket_ = {message.connected().session_id(), message.connected().password()};
    }
    for (const v1::Item& item : message.items()) {
      SYNOD_CHECK(connected_);
      if (item.has_reply()) Expect(&unanswered_, item.reply().id());
      if (item.has_pong()) Expect(&pings_, item.pong().ping());
    }
  }
  static void Expect(std::deque<uint64_t>* asked, uint64_t answered) {
    SYNOD_CHECK(!asked->empty()) << "an answer to nothing";
    SYNOD_CHECK_EQ(answered, asked->front());
    asked->pop_front();
  }

  Ticket* const ticket_;
  std::shared_ptr<sim::SessionWire> wire_;
  bool open_ = true;
  bool connect_sent_ = false;
  bool connected_ = false;
  std::deque<uint64_t> unanswered_;  // ids
  std::deque<uint64_t> pings_;
};

// The same at a Watch stream.
class WatchClient {
 public:
  WatchClient(sim::World* world, const sim::Endpoint& server, const v1::WatchRequest& request)
      : at_(request.after().zxid(), request.after().ordinal()) {
    sim::WatchWire::Client end;
    end.loop = server.loop;
    end.on_started = [] {};
    end.on_message = [this](v1::WatchResponse& message) { Hear(message); };
    end.on_ended = [this](const absl::Status& why) {
      SYNOD_CHECK(!why.ok());
      open_ = false;
    };
    wire_ = std::make_shared<sim::WatchWire>(world, server, absl::ZeroDuration(), std::move(end));
    wire_->Open(request.SerializeAsString());
  }

  bool open() const { return open_; }

 private:
  using Place = std::pair<int64_t, uint32_t>;

  void Hear(const v1::WatchResponse& message) {
    CheckReadable(message);
    if (message.has_oldest()) return;
    const Place cursor(message.cursor().zxid(), message.cursor().ordinal());
    for (const v1::WatchStreamEvent& event : message.events()) {
      const Place place(event.zxid(), event.ordinal());
      SYNOD_CHECK(at_ < place && place <= cursor) << "an event comes twice, or out of order";
      at_ = place;
    }
    SYNOD_CHECK(at_ <= cursor) << "a cursor goes back";
    at_ = cursor;
  }

  std::shared_ptr<sim::WatchWire> wire_;
  bool open_ = true;
  Place at_;
};

class GrpcClients {
 public:
  void Do(ByteReader* in) {
    const auto step = static_cast<ClientStep>(in->U8() % static_cast<uint8_t>(ClientStep::kCount));
    const bool takes_message = step < ClientStep::kBreak;
    const std::string_view bytes = takes_message ? in->Blob() : std::string_view();
    if (!in->ok()) return;
    switch (step) {
      case ClientStep::kSession:
        Say(bytes);
        break;
      case ClientStep::kCall:
        Call(bytes);
        break;
      case ClientStep::kWatch:
        Watch(bytes);
        break;
      case ClientStep::kBreak:
        if (!sessions_.empty()) sessions_.back()->Break();
        break;
      case ClientStep::kWait:
        Wait(absl::Milliseconds(500));
        break;
      case ClientStep::kCount:
        break;
    }
    Run();
  }

  void Finish() {
    for (int i = 0; i < 4; ++i) Wait(absl::Milliseconds(500));
    if (!sessions_.empty()) sessions_.back()->CheckAnswered();
    SYNOD_CHECK_EQ(calls_, 0) << "a call has no answer";
    server_.service()->Stop();
    Run();
    for (const auto& session : sessions_) SYNOD_CHECK(!session->open());
    for (const auto& watch : watches_) SYNOD_CHECK(!watch->open());
    SYNOD_CHECK_EQ(door_.calls(), 0u) << "a stream outlives its end";
  }

 private:
  static constexpr size_t kUnsentBytesMax = 16 << 20;
  static constexpr size_t kWatchUnsentBytesMax = 100;  // a few events, and the service has to wait

  // Until nothing is under way between clients and server.
  void Run() {
    do server_.loop()->Run();
    while (world_.Step());
  }
  void Wait(absl::Duration time) {
    server_.loop()->Advance(time);
    Run();
  }
  sim::Endpoint Server() { return {server_.service(), nullptr, &door_, server_.loop(), alive_}; }

  void Say(std::string_view bytes) {
    v1::ClientMessage message;
    if (!ParseMessage(bytes, &message)) {
      if (!sessions_.empty()) sessions_.back()->Break();
      return;
    }
    if (sessions_.empty() || !sessions_.back()->open())
      sessions_.push_back(std::make_unique<SessionClient>(&world_, Server(), &ticket_));
    sessions_.back()->Say(&message);
  }

  void Call(std::string_view bytes) {
    v1::CallRequest message;
    if (!ParseMessage(bytes, &message)) return;
    ++calls_;
    server_.service()->Call(frontdoor::FromProto(&message, kPeerAddress),
                            [this, id = message.request().id()](service::Reply reply) {
                              --calls_;
                              SYNOD_CHECK_EQ(reply.id, id);
                              CheckAnswer(std::move(reply));
                            });
  }
  static void CheckAnswer(service::Reply reply) {
    if (reply.error != service::ErrorCode::kOk) {
      client::Error error;
      SYNOD_CHECK(client::ErrorFromDetails(frontdoor::ToStatus(reply).error_details(), &error));
      SYNOD_CHECK_EQ(static_cast<int>(error.code), static_cast<int>(reply.error));
      return;
    }
    v1::CallReply message;
    frontdoor::ToProto(std::move(reply), message.mutable_reply());
    CheckReadable(message);
  }

  void Watch(std::string_view bytes) {
    v1::WatchRequest message;
    if (ParseMessage(bytes, &message)) watches_.push_back(std::make_unique<WatchClient>(&world_, Server(), message));
  }

  Ticket ticket_;
  std::vector<std::unique_ptr<SessionClient>> sessions_;
  std::vector<std::unique_ptr<WatchClient>> watches_;
  int calls_ = 0;  // not answered
  sim::World world_{1};
  LoneServer server_;
  sim::GrpcDoor door_{server_.loop(), server_.service(), kUnsentBytesMax, kWatchUnsentBytesMax};
  const std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

// ---- examples ----

class Script {
 public:
  Script& Step(ClientStep what) {
    out_.U8(static_cast<uint8_t>(what));
    return *this;
  }
  template <typename Message>
  Script& Say(ClientStep what, const Message& message) {
    Step(what);
    out_.Blob(message.SerializeAsString());
    return *this;
  }
  // `again`: to the session that it has.
  Script& Connect(bool again = false) {
    sequence_ = again ? sequence_ : 0;
    v1::ClientMessage message;
    v1::Connect* const connect = message.mutable_connect();
    connect->set_timeout_ms(10000);
    connect->set_disconnect_grace_ms(2000);
    if (again) {
      connect->set_session_id(1);
      v1::WatchSet* const watch = connect->add_rearm();
      watch->set_path("/a");
      watch->set_kind(v1::WATCH_PERSISTENT_RECURSIVE);
    }
    return Say(ClientStep::kSession, message);
  }
  Script& Ask(std::vector<v1::Request> requests) {
    v1::ClientMessage message;
    for (v1::Request& request : requests) {
      request.set_id(++id_);
      if (client::IsWrite(request.operation_case())) request.set_sequence(++sequence_);
      *message.add_requests() = std::move(request);
    }
    message.set_ping(id_);
    return Say(ClientStep::kSession, message);
  }
  Script& Call(v1::Request request) {
    v1::CallRequest message;
    *message.mutable_request() = std::move(request);
    client::FillCredential({"digest", "bob:secret"}, message.add_credentials());
    return Say(ClientStep::kCall, message);
  }
  std::string Take() { return out_.Take(); }

 private:
  ByteWriter out_;
  uint64_t id_ = 0;
  uint64_t sequence_ = 0;
};

std::vector<v1::Request> Writes() {
  using client::Compare;
  using client::Operation;
  client::CreateOptions with_ttl;
  with_ttl.mode = client::CreateMode::kPersistentTtl;
  with_ttl.ttl = absl::Seconds(1);
  return {client::AuthenticateRequest({"digest", "bob:secret"}),
          client::CreateRequest("/a", "x", client::CreateMode::kPersistent),
          client::CreateRequest("/a/e", {}, client::CreateMode::kEphemeralSequential),
          client::CreateRequest("/t", "", with_ttl),
          client::SetRequest("/a", "y", 0),
          client::WriteRequest(client::Operation::SetAcl("/a", {{31, "auth", ""}, {1, "ip", "10.0.0.0/8"}}, -1)),
          client::WriteRequest(client::Operation::Check("/a", 5)),
          client::MultiRequest({Operation::Put("/m", "1"), Operation::Delete("/m", 7)}),
          client::TxnRequest({Compare::Exists("/a"), Compare::Value("/a", Compare::Relation::kLess, "z")},
                             {Operation::Create("/a/b", "2"), Operation::Set("/a", "3")}, {Operation::Check("/a")}),
          client::WriteRequest(client::Operation::DeleteTree("/t", {}))};
}

std::vector<v1::Request> Reads() {
  using client::ReadOperation;
  constexpr auto kStrength = client::ReadStrength::kSession;
  return {client::AddWatchRequest("/a", client::PersistentWatchKind::kPersistentRecursive),
          client::ExistsRequest("/b", client::ReadStrength::kLocal, true),
          client::GetRequest("/a", client::ReadStrength::kLinearizable, true),
          client::ChildrenRequest("/a", true, kStrength, true),
          client::GetAclRequest("/a", kStrength),
          client::ListRequest("/", {"a", "", 1, true, true}, kStrength),
          client::MultiReadRequest({ReadOperation::Get("/a"), ReadOperation::GetAcl("/b")}, kStrength),
          client::EphemeralsRequest({}, kStrength),
          client::CountRequest("/", kStrength),
          client::SyncRequest("/a"),
          client::CheckWatchRequest("/a", v1::DATA),
          client::RemoveWatchRequest("/a", v1::DATA),
          client::WhoAmIRequest()};
}

}  // namespace

void RunGrpcSession(const Target&, std::string_view input) {
  ByteReader in(input);
  GrpcClients clients;
  for (int i = 0; i < kClientStepsMax && in.ok() && in.remaining() > 0; ++i) clients.Do(&in);
  clients.Finish();
}

std::vector<Seed> GrpcSessionSeeds() {
  v1::WatchRequest watch;
  watch.set_path("/a");
  watch.set_recursive(true);
  watch.set_with_data(true);
  watch.add_except("/a/b");
  watch.mutable_after();
  const v1::Request set = client::SetRequest("/a", "again", -1);
  return {
      {"all", Script().Connect().Ask(Writes()).Ask(Reads()).Ask({set, client::CloseRequest()}).Take()},
      {"resumed", Script()
                      .Connect()
                      .Ask({Writes()[1], Writes()[2], Reads()[0]})
                      .Step(ClientStep::kBreak)
                      .Call(set)
                      .Connect(/*again=*/true)
                      .Ask({set})
                      .Take()},
      {"calls", Script().Call(Writes()[1]).Call(Writes()[1]).Call(Reads()[5]).Call(Reads()[12]).Take()},
      {"watched",
       Script().Call(Writes()[1]).Say(ClientStep::kWatch, watch).Call(Writes()[8]).Step(ClientStep::kWait).Take()},
      {"not_utf8", Script()
                       .Connect()
                       .Ask({client::AuthenticateRequest({"digest", "J\xfcrgen:secret"}), client::WhoAmIRequest()})
                       .Take()},
  };
}

}  // namespace synod::fuzz
