// What the client library takes from servers: a session with a request of every kind unanswered, and a Follow.
//
//   input := { u8 what , blob bytes if it takes some }*
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/client/convert.h"
#include "coordinator/client/follower.h"
#include "coordinator/client/requests.h"
#include "coordinator/client/session.h"
#include "coordinator/server/frontdoor/grpc/convert.h"
#include "coordinator/server/frontdoor/grpc/status_map.h"
#include "tests/fuzz/messages.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

constexpr int kServerStepsMax = 24;
constexpr char kRoot[] = "/app";

enum class ServerStep : uint8_t {
  kMessage,   // a ServerMessage
  kResponse,  // a WatchResponse
  kDetails,   // of the status of a failed unary call
  kEnd,       // of both streams; the code of their status
  kWait,      // hundredths of a second
  kCount
};

// Driven as client::Follow does it.
class FollowUser {
 public:
  explicit FollowUser(absl::Duration now) : follower_(Servers(), Options(), Callbacks(), 7) { Drive(now); }

  void Take(const std::string& bytes, absl::Duration now) {
    v1::WatchResponse message;
    if (!ParseMessage(bytes, &message)) return End(absl::InternalError("bytes that are no message"), now);
    follower_.OnResponse(attempt_, message, now);
  }
  void End(const absl::Status& status, absl::Duration now) { follower_.OnEnded(attempt_, status, now); }

  void Drive(absl::Duration now) {
    follower_.OnTick(now);
    (void)follower_.TakeDisconnect();
    if (const auto connect = follower_.TakeConnect()) {
      attempt_ = connect->attempt;
      v1::WatchRequest request;
      SYNOD_CHECK(ParseMessage(connect->request, &request)) << "no server can read it";
      follower_.OnStarted(attempt_, now);
    }
    for (client::Follower::Task& task : follower_.TakeDeliveries()) task();
    SYNOD_CHECK(follower_.NextDeadline() > now) << "it would be driven without a pause";
  }

 private:
  static client::ServerList Servers() { return {{"a:1", "b:1", "c:1"}, client::Chroot(kRoot)}; }
  static client::FollowOptions Options() {
    client::FollowOptions options;
    options.path = "/a";
    return options;
  }
  client::FollowCallbacks Callbacks() {
    client::FollowCallbacks callbacks;
    callbacks.on_events = [this](const std::vector<client::FollowEvent>& events, client::Cursor cursor) {
      for (const client::FollowEvent& event : events) {
        const client::Cursor place{event.zxid, event.ordinal};
        SYNOD_CHECK(!at_ || *at_ < place) << "an event comes twice, or out of order";
        at_ = place;
      }
      SYNOD_CHECK(!at_ || *at_ <= cursor) << "a cursor goes back";
      at_ = cursor;
    };
    return callbacks;
  }

  std::optional<client::Cursor> at_;
  uint64_t attempt_ = 0;
  client::Follower follower_;
};

class LibraryUser {
 public:
  LibraryUser()
      : session_({"a:1", "b:1", "c:1"}, client::Chroot(kRoot), {{"digest", "bob:secret"}}, client::SessionTimes(), 7,
                 [this](client::SessionState state) { OnState(state); }) {
    SubmitWrites();
    SubmitReads();
    Drive();
  }

  void Do(ByteReader* in) {
    const auto step = static_cast<ServerStep>(in->U8() % static_cast<uint8_t>(ServerStep::kCount));
    const bool takes_bytes = step < ServerStep::kEnd;
    const std::string bytes(takes_bytes ? in->Blob() : std::string_view());
    const uint8_t number = takes_bytes ? uint8_t{0} : in->U8();
    if (!in->ok()) return;
    switch (step) {
      case ServerStep::kMessage:
        Take(bytes);
        break;
      case ServerStep::kResponse:
        follow_.Take(bytes, now_);
        break;
      case ServerStep::kDetails: {
        client::Error error;
        const google::protobuf::LogSilencer silent;
        if (client::ErrorFromDetails(bytes, &error)) SYNOD_CHECK(!error.ok());
        break;
      }
      case ServerStep::kEnd: {
        const absl::Status status(static_cast<absl::StatusCode>(number % 17), "why");
        session_.OnEnded(attempt_, status, now_);
        follow_.End(status, now_);
        break;
      }
      case ServerStep::kWait:
        now_ += absl::Milliseconds(10) * number;
        break;
      case ServerStep::kCount:
        break;
    }
    Drive();
    follow_.Drive(now_);
  }

  void Finish() {
    session_.Abandon();
    Deliver();
    SYNOD_CHECK_EQ(unanswered_, 0) << "somebody waits for ever";
    SYNOD_CHECK(final_);
  }

 private:
  template <typename Value>
  using Convert = client::Result<Value> (*)(const client::Error&, v1::Reply&);

  // As client::Client does it.
  template <typename Value>
  void Submit(v1::Request request, Convert<Value> convert, bool watch = false) {
    client::Submission submission;
    submission.request = std::move(request);
    submission.done = [this, convert](const client::Error& error, v1::Reply& reply) {
      --unanswered_;
      const client::Result<Value> value = convert(error, reply);
      if (error.ok()) SYNOD_CHECK(value.ok());
    };
    if (watch) {
      submission.watch = [this](const client::WatchEvent& event) {
        SYNOD_CHECK(!final_);
        SYNOD_CHECK(absl::StartsWith(event.path, "/")) << event.path;
      };
    }
    ++unanswered_;
    session_.Submit(std::move(submission), now_);
  }

  void SubmitWrites() {
    using client::Operation;
    Submit(client::CreateRequest("/a", "x", client::CreateMode::kEphemeral), &client::CreatedFrom);
    Submit(client::WriteRequest(client::Operation::DeleteTree("/b", {})), &client::DeletedFrom);
    Submit(client::SetRequest("/a", "y", 0), &client::WrittenFrom);
    Submit(client::MultiRequest({Operation::Create("/m", "1"), Operation::Delete("/m")}), &client::MultiFrom);
    Submit(client::TxnRequest({}, {Operation::Check("/a")}, {}), &client::TxnFrom);
    Submit(client::AuthenticateRequest({"digest", "eve:secret"}), &client::ZxidFrom);
  }
  void SubmitReads() {
    constexpr auto kStrength = client::ReadStrength::kSession;
    Submit(client::AddWatchRequest("/", client::PersistentWatchKind::kPersistentRecursive), &client::ZxidFrom, true);
    Submit(client::ExistsRequest("/b", kStrength, true), &client::NodeStatFrom, true);
    Submit(client::GetRequest("/a", kStrength, true), &client::NodeValueFrom, true);
    Submit(client::ChildrenRequest("/a", true, kStrength, true), &client::ChildrenFrom, true);
    Submit(client::GetAclRequest("/a", kStrength), &client::NodeAclFrom);
    Submit(client::ListRequest("/a", {}, kStrength), &client::ListingFrom);
    Submit(client::MultiReadRequest({client::ReadOperation::Get("/a")}, kStrength), &client::ReadResultsFrom);
    Submit(client::EphemeralsRequest({}, kStrength), &client::EphemeralsFrom);
    Submit(client::CountRequest("/", kStrength), &client::CountFrom);
    Submit(client::WhoAmIRequest(), &client::IdentitiesFrom);
    Submit(client::RemoveWatchRequest("/a", v1::CHILDREN), &client::ZxidFrom);
  }

  void Take(const std::string& bytes) {
    v1::ServerMessage message;
    if (ParseMessage(bytes, &message)) {
      session_.OnMessage(attempt_, message, now_);
    } else {
      session_.OnEnded(attempt_, absl::InternalError("bytes that are no message"), now_);
    }
  }

  // Servers are there at once.
  void Drive() {
    session_.OnTick(now_);
    (void)session_.TakeDisconnect();
    if (const auto connect = session_.TakeConnect()) {
      attempt_ = connect->attempt;
      connect_due_ = true;
      next_sequence_ = 0;
      session_.OnStarted(attempt_, now_);
    }
    while (const std::optional<std::string> message = session_.TakeMessage(now_)) CheckSaid(*message);
    Deliver();
    SYNOD_CHECK(session_.NextDeadline() > now_) << "it would be driven without a pause";
  }
  void Deliver() {
    for (client::Session::Task& task : session_.TakeDeliveries()) task();
  }

  // The protocol's first rules, whatever the server made of them: a connect and nothing else; writes number by number,
  // each the same bytes at every connection (S2).
  void CheckSaid(const std::string& bytes) {
    v1::ClientMessage message;
    SYNOD_CHECK(ParseMessage(bytes, &message)) << "no server can read it";
    SYNOD_CHECK_EQ(message.has_connect(), std::exchange(connect_due_, false));
    SYNOD_CHECK(!message.has_connect() || message.requests_size() == 0);
    for (const v1::Request& request : message.requests()) {
      if (request.sequence() == 0) continue;
      SYNOD_CHECK(next_sequence_ == 0 || next_sequence_ == request.sequence()) << "a number is left out";
      next_sequence_ = request.sequence() + 1;
      const std::string write = request.SerializeAsString();
      SYNOD_CHECK_EQ(writes_.try_emplace(request.sequence(), write).first->second, write);
    }
  }

  void OnState(client::SessionState state) {
    SYNOD_CHECK(!final_) << "nothing comes after the end";
    final_ = state == client::SessionState::kExpired || state == client::SessionState::kClosed;
  }

  absl::Duration now_ = absl::Hours(1);
  int unanswered_ = 0;
  bool final_ = false;
  uint64_t attempt_ = 0;
  bool connect_due_ = false;
  uint64_t next_sequence_ = 0;              // of this stream; 0: any
  std::map<uint64_t, std::string> writes_;  // by number, as first sent
  client::Session session_;
  FollowUser follow_{now_};
};

// ---- examples ----

// With every field that a reply of some kind has.
service::Reply FullReply(uint64_t id) {
  service::Reply reply;
  reply.id = id;
  reply.zxid = Zxid(id);
  reply.result = {tree::Error::kOk, "/app/a"};
  reply.result.created = true;
  reply.results = {reply.result};
  reply.stat.emplace();
  reply.data = "x";
  reply.children = {"/app/a"};
  reply.entries.resize(1);
  reply.entries[0].name = "a";
  reply.next = "/app/a";
  reply.acl = {{31, "world", "anyone"}};
  reply.identities = {{"ip", "::1"}};
  reply.reads.resize(1);
  reply.reads[0].data = "x";
  return reply;
}

v1::ServerMessage Connected() {
  service::ConnectResult result;
  result.session = SessionId(7);
  result.password = "password";
  result.timeout = absl::Seconds(6);
  result.max_data_bytes = 1 << 20;
  result.max_outstanding = 1000;
  v1::ServerMessage message;
  frontdoor::ToProto(result, message.mutable_connected());
  return message;
}

v1::ServerMessage Answers(uint64_t first, uint64_t last, service::ErrorCode error = service::ErrorCode::kOk) {
  v1::ServerMessage message;
  for (uint64_t id = first; id <= last; ++id) {
    service::Reply reply = FullReply(id);
    reply.error = error;
    frontdoor::ToProto(std::move(reply), message.add_items()->mutable_reply());
  }
  return message;
}

v1::ServerMessage Events() {
  v1::ServerMessage message;
  uint32_t ordinal = 0;
  for (const auto type : {service::NotificationType::kDataChanged, service::NotificationType::kChildrenChanged,
                          service::NotificationType::kDeleted, service::NotificationType::kEventsLost}) {
    frontdoor::ToProto(service::Notification{type, "/app/a", Zxid(30), ordinal++},
                       message.add_items()->mutable_event());
  }
  message.add_items()->mutable_pong()->set_ping(1);
  return message;
}

v1::ServerMessage EventNowhere() {
  v1::ServerMessage message;
  frontdoor::ToProto(service::Notification{service::NotificationType::kCreated, "nowhere", Zxid(1), 0},
                     message.add_items()->mutable_event());
  return message;
}

std::string Followed() {
  v1::WatchResponse message;
  for (uint32_t ordinal = 0; ordinal < 3; ++ordinal) {
    service::WatchStreamEvent event;
    event.path = "/app/a";
    event.zxid = Zxid(5);
    event.ordinal = ordinal;
    event.stat.emplace();
    event.data = "x";
    frontdoor::ToProto(std::move(event), message.add_events());
  }
  frontdoor::ToProto(service::Cursor{Zxid(6), service::Cursor::kAll}, message.mutable_cursor());
  v1::WatchResponse too_old;
  frontdoor::ToProto(service::Cursor{Zxid(9), 0}, too_old.mutable_oldest());
  ByteWriter out;
  for (const v1::WatchResponse& response : {message, message, too_old, message}) {
    out.U8(static_cast<uint8_t>(ServerStep::kResponse));
    out.Blob(response.SerializeAsString());
  }
  return out.Take();
}

// As the details of a unary call's status carry it.
std::string Refused() {
  service::Reply reply;
  reply.error = service::ErrorCode::kInternal;
  reply.message = "why";
  ByteWriter out;
  out.U8(static_cast<uint8_t>(ServerStep::kDetails));
  out.Blob(frontdoor::ToStatus(reply).error_details());
  return out.Take();
}

std::string Said(const std::vector<v1::ServerMessage>& before, std::vector<uint8_t> steps = {},
                 const std::vector<v1::ServerMessage>& after = {}) {
  ByteWriter out;
  const auto say = [&](const std::vector<v1::ServerMessage>& messages) {
    for (const v1::ServerMessage& message : messages) {
      out.U8(static_cast<uint8_t>(ServerStep::kMessage));
      out.Blob(message.SerializeAsString());
    }
  };
  say(before);
  for (const uint8_t byte : steps) out.U8(byte);
  say(after);
  return out.Take();
}

}  // namespace

void RunServerMessage(const Target&, std::string_view input) {
  ByteReader in(input);
  LibraryUser user;
  for (int i = 0; i < kServerStepsMax && in.ok() && in.remaining() > 0; ++i) user.Do(&in);
  user.Finish();
}

std::vector<Seed> ServerMessageSeeds() {
  constexpr auto kEnd = static_cast<uint8_t>(ServerStep::kEnd);
  constexpr auto kWait = static_cast<uint8_t>(ServerStep::kWait);
  constexpr auto kUnavailable = static_cast<uint8_t>(absl::StatusCode::kUnavailable);
  return {{"answered", Said({Connected(), Answers(1, 17), Events()})},
          {"refused", Said({Connected(), Answers(1, 17, service::ErrorCode::kInternal)})},
          {"resumed", Said({Connected(), Answers(1, 9)}, {kEnd, kUnavailable, kWait, 60},
                           {Connected(), Events(), Answers(10, 12)})},
          {"event_without_path", Said({Connected(), EventNowhere()})},
          {"followed", Followed()},
          {"call_refused", Refused()},
          {"out_of_order", Said({Connected(), Answers(2, 3)})}};
}

}  // namespace synod::fuzz
