#include "tests/sim/zookeeper_link.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/server/frontdoor/zookeeper/jute.h"
#include "coordinator/server/frontdoor/zookeeper/protocol.h"
#include "coordinator/server/service/tenants/tenant_table.h"
#include "tests/sim/keeper_workload.h"

namespace synod::sim {

using frontdoor::zookeeper::ErrorNumber;
using service::CreateMode;

namespace {

constexpr int32_t kWorldAnyoneAll = 31;

// Of those that a simulated client may meet.
service::ErrorCode ToErrorCode(int32_t number) {
  switch (static_cast<ErrorNumber>(number)) {
    case ErrorNumber::kOk:
      return service::ErrorCode::kOk;
    case ErrorNumber::kNoNode:
      return service::ToErrorCode(tree::Error::kNoNode);
    case ErrorNumber::kNodeExists:
      return service::ToErrorCode(tree::Error::kNodeExists);
    case ErrorNumber::kBadVersion:
      return service::ToErrorCode(tree::Error::kBadVersion);
    case ErrorNumber::kNotEmpty:
      return service::ToErrorCode(tree::Error::kNotEmpty);
    case ErrorNumber::kBadArguments:  // a write that needs a newer state-machine version
      return service::ToErrorCode(tree::Error::kTooLarge);
    case ErrorNumber::kSystemError:  // refused for want of room
      return service::ToErrorCode(tree::Error::kRefusedDisk);
    case ErrorNumber::kRuntimeInconsistency:
      return service::ToErrorCode(tree::Error::kRuntimeInconsistency);
    default:
      return service::ErrorCode::kInternal;
  }
}

tree::Stat ReadStat(frontdoor::zookeeper::JuteReader* in) {
  tree::Stat stat;
  stat.czxid = Zxid(in->Long());
  stat.mzxid = Zxid(in->Long());
  stat.ctime_ms = in->Long();
  stat.mtime_ms = in->Long();
  stat.version = in->Int();
  stat.cversion = in->Int();
  stat.aversion = in->Int();
  stat.ephemeral_owner = SessionId(in->Long());
  stat.data_length = in->Int();
  stat.num_children = in->Int();
  stat.pzxid = Zxid(in->Long());
  return stat;
}

void WriteStat(const tree::Stat& stat, frontdoor::zookeeper::JuteWriter* out) {
  for (const int64_t field : {stat.czxid.value(), stat.mzxid.value(), stat.ctime_ms, stat.mtime_ms}) out->Long(field);
  for (const int32_t field : {stat.version, stat.cversion, stat.aversion}) out->Int(field);
  out->Long(stat.ephemeral_owner.value());
  out->Int(stat.data_length);
  out->Int(stat.num_children);
  out->Long(stat.pzxid.value());
}

// The reply to one of Keeper's lists. All children go into Reply::entries.
void ReadKeeperList(frontdoor::zookeeper::JuteReader* in, bool with_details, service::Reply* reply) {
  for (int32_t n = in->Int(); n > 0; --n) reply->entries.push_back({std::string(in->String())});
  reply->stat = ReadStat(in);
  if (!with_details) return;
  for (int32_t i = 0, n = in->Int(); i < n; ++i) reply->entries.at(i).stat = ReadStat(in);
  for (int32_t i = 0, n = in->Int(); i < n; ++i) reply->entries.at(i).data = std::string(in->String());
}

// The reply to a multiRead of getData requests, in ZooKeeper's form or in Keeper's.
void ReadBatch(frontdoor::zookeeper::JuteReader* in, service::Reply* reply) {
  for (;;) {
    const int32_t type = in->Int();
    const bool done = in->Bool();
    const int32_t error = in->Int();
    if (done || !in->ok()) return;
    service::Reply& read = reply->reads.emplace_back();
    read.error = ToErrorCode(error);
    if (type == -1) in->Int();
    if (error != 0) continue;
    read.data = std::string(in->String());
    read.stat = ReadStat(in);
  }
}

class ZookeeperLink final : public ClientLink {
 public:
  using ClientLink::ClientLink;
  void Open(service::ConnectRequest request) override;
  void Submit(service::Request request, Sequence confirmed_below) override;
  void Ping(uint64_t number) override;

 private:
  using OpCode = frontdoor::zookeeper::OpCode;
  using JuteReader = frontdoor::zookeeper::JuteReader;
  using JuteWriter = frontdoor::zookeeper::JuteWriter;
  // A request whose reply has not come. They come in order, pongs too (S6).
  struct Sent {
    int32_t xid = 0;
    OpCode op = OpCode::kError;
    uint64_t id = 0;
    bool own = false;  // the client did not ask for it
  };

  void Send(std::string bytes);
  void SendRequest(OpCode op, const std::string& body, uint64_t id, bool own = false);
  static OpCode Encode(const service::Operation& operation, std::string* out);
  static OpCode EncodeTreeOp(const service::TreeOp& op, std::string* out);
  void ClosedByClient() override { server_.door->Closed(connection_); }

  // ---- what comes back, on the server's side of the way ----
  void OnBytes(const std::string& bytes);
  void OnFrame(std::string_view frame);
  void OnGranted(JuteReader in);
  void OnReplyFrame(int32_t xid, Zxid zxid, int32_t error, JuteReader in);
  static void DecodeMulti(JuteReader* in, service::Reply* reply);

  uint64_t connection_ = 0;  // at the door
  std::string received_;     // a frame that is not whole
  bool granted_ = false;
  Zxid seen_;  // by the client, when it connected
  int32_t next_xid_ = 1;
  std::deque<Sent> sent_;
  bool refused_ = false;  // a write of this connection, for want of room
};

// ---- there ----

void ZookeeperLink::Send(std::string bytes) {
  ToServer([this, bytes = std::move(bytes)] { server_.door->Take(connection_, bytes); });
}

void ZookeeperLink::Open(service::ConnectRequest request) {
  seen_ = request.last_zxid;
  ToServer([this] {
    connection_ = server_.door->Accept([weak = weak_from_this()](const std::string& bytes, bool closed) {
      const auto self = std::static_pointer_cast<ZookeeperLink>(weak.lock());
      if (self == nullptr) return;
      if (!bytes.empty()) self->OnBytes(bytes);
      if (closed) self->ToClient([](LinkListener& client) { client.OnClose(service::CloseReason::kResume, "closed"); });
    });
  });
  std::string frame;
  JuteWriter out(&frame);
  const size_t begin = out.BeginFrame();
  out.Int(0);
  out.Long(request.last_zxid.value());
  out.Int(static_cast<int32_t>(absl::ToInt64Milliseconds(request.timeout)));
  out.Long(request.session.value());
  request.password.resize(frontdoor::zookeeper::kPasswordBytes);
  out.String(request.password);
  out.Bool(request.may_read_only);
  out.EndFrame(begin);
  Send(std::move(frame));
}

void ZookeeperLink::SendRequest(OpCode op, const std::string& body, uint64_t id, bool own) {
  const int32_t xid = op == OpCode::kSetWatches2 ? frontdoor::zookeeper::kSetWatchesXid : next_xid_++;
  sent_.push_back({xid, op, id, own});
  std::string frame;
  JuteWriter out(&frame);
  const size_t begin = out.BeginFrame();
  out.Int(xid);
  out.Int(static_cast<int32_t>(op));
  frame += body;
  out.EndFrame(begin);
  Send(std::move(frame));
}

void ZookeeperLink::Submit(service::Request request, Sequence) {
  if (request.strength == service::ReadStrength::kLinearizable) {
    std::string body;
    JuteWriter(&body).String("/");
    SendRequest(OpCode::kSync, body, 0, /*own=*/true);
  }
  std::string body;
  const OpCode op = Encode(request.operation, &body);
  SendRequest(op, body, request.id);
}

void ZookeeperLink::Ping(uint64_t number) {
  sent_.push_back({frontdoor::zookeeper::kPingXid, OpCode::kPing, number});
  std::string frame;
  JuteWriter out(&frame);
  const size_t begin = out.BeginFrame();
  out.Int(frontdoor::zookeeper::kPingXid);
  out.Int(static_cast<int32_t>(OpCode::kPing));
  out.EndFrame(begin);
  Send(std::move(frame));
}

ZookeeperLink::OpCode ZookeeperLink::EncodeTreeOp(const service::TreeOp& op, std::string* bytes) {
  JuteWriter out(bytes);
  if (const auto* create = std::get_if<service::CreateOp>(&op)) {
    out.String(create->path);
    out.Buffer(create->data);
    out.Int(1);
    out.Int(kWorldAnyoneAll);
    out.String("world");
    out.String("anyone");
    out.Int(static_cast<int32_t>(create->mode));
    if (create->on_existing == service::OnExisting::kKeep) return OpCode::kCreateIfNotExists;
    if (create->mode == CreateMode::kContainer) return OpCode::kCreateContainer;
    if (create->mode != CreateMode::kPersistentTtl) return OpCode::kCreate2;
    out.Long(static_cast<int64_t>(create->ttl_ms));
    return OpCode::kCreateTtl;
  }
  if (const auto* set = std::get_if<service::SetDataOp>(&op)) {
    out.String(set->path);
    out.Buffer(set->data);
    out.Int(set->version);
    return OpCode::kSetData;
  }
  if (const auto* check = std::get_if<service::CheckOp>(&op)) {
    out.String(check->path);
    out.Int(check->version);
    return OpCode::kCheck;
  }
  if (const auto* check = std::get_if<service::CheckNotExistsOp>(&op)) {
    out.String(check->path);
    out.Int(check->version);
    return OpCode::kCheckNotExists;
  }
  if (const auto* check = std::get_if<service::CheckStatOp>(&op)) {
    out.String(check->path);
    out.Int(check->version);
    WriteStat(check->stat, &out);
    return OpCode::kCheckStat;
  }
  if (const auto* remove = std::get_if<service::TryRemoveOp>(&op)) {
    out.String(remove->path);
    out.Int(remove->version);
    return OpCode::kTryRemove;
  }
  if (const auto* remove = std::get_if<service::RemoveRecursiveOp>(&op)) {
    out.String(remove->path);
    out.Int(static_cast<int32_t>(remove->max_nodes));
    return OpCode::kRemoveRecursive;
  }
  const auto& gone = std::get<service::DeleteOp>(op);
  out.String(gone.path);
  out.Int(gone.version);
  return OpCode::kDelete;
}

ZookeeperLink::OpCode ZookeeperLink::Encode(const service::Operation& operation, std::string* bytes) {
  JuteWriter out(bytes);
  if (const auto* multi = std::get_if<service::MultiOp>(&operation)) {
    for (const service::TreeOp& op : multi->ops) {
      std::string record;
      const OpCode type = EncodeTreeOp(op, &record);
      out.Int(static_cast<int32_t>(type));
      out.Bool(false);
      out.Int(-1);
      *bytes += record;
    }
    out.Int(-1);
    out.Bool(true);
    out.Int(-1);
    return OpCode::kMulti;
  }
  if (const auto* batch = std::get_if<service::MultiRead>(&operation)) {
    for (const service::ReadOp& read : batch->ops) {
      out.Int(static_cast<int32_t>(OpCode::kGetData));
      out.Bool(false);
      out.Int(-1);
      Encode(std::get<service::GetData>(read), bytes);
    }
    out.Int(-1);
    out.Bool(true);
    out.Int(-1);
    return OpCode::kMultiRead;
  }
  if (const auto* get = std::get_if<service::GetData>(&operation)) {
    out.String(get->path);
    out.Bool(get->watch);
    return OpCode::kGetData;
  }
  if (const auto* list = std::get_if<service::GetChildren>(&operation)) {
    out.String(list->path);
    out.Bool(list->watch);
    bytes->push_back(static_cast<char>(list->filter));
    if (!list->HasDetails()) return OpCode::kFilteredList;
    out.Bool(list->child_stats);
    out.Bool(list->child_data);
    return OpCode::kListWithStatsAndData;
  }
  if (const auto* set = std::get_if<service::SetWatches>(&operation)) {
    out.Long(set->watches.front().since.zxid.value());
    // Data, exist, child, persistent, persistent recursive.
    using service::WatchKind;
    for (const auto kind : {WatchKind::kData, WatchKind::kExists, WatchKind::kChildren, WatchKind::kPersistent,
                            WatchKind::kPersistentRecursive}) {
      std::vector<std::string> paths;
      for (const service::WatchSet& watch : set->watches) {
        if (watch.kind == kind) paths.push_back(watch.path);
      }
      out.Int(static_cast<int32_t>(paths.size()));
      for (const std::string& path : paths) out.String(path);
    }
    return OpCode::kSetWatches2;
  }
  const std::optional<service::TreeOp> op = AsTreeOp(operation);
  SYNOD_CHECK(op.has_value()) << "no simulated client of ZooKeeper's kind asks for "
                              << service::OperationName(operation);
  return EncodeTreeOp(*op, bytes);
}

// ---- and back ----

void ZookeeperLink::OnBytes(const std::string& bytes) {
  received_ += bytes;
  while (received_.size() >= sizeof(int32_t)) {
    const int32_t length = JuteReader(received_).Int();
    SYNOD_CHECK_GE(length, 0);
    const size_t end = sizeof(int32_t) + static_cast<size_t>(length);
    if (received_.size() < end) return;
    OnFrame(std::string_view(received_).substr(sizeof(int32_t), end - sizeof(int32_t)));
    received_.erase(0, end);
  }
}

void ZookeeperLink::OnFrame(std::string_view frame) {
  JuteReader in(frame);
  if (!std::exchange(granted_, true)) return OnGranted(in);
  const int32_t xid = in.Int();
  const Zxid zxid(in.Long());
  const int32_t error = in.Int();
  if (xid != frontdoor::zookeeper::kNotificationXid) return OnReplyFrame(xid, zxid, error, in);
  service::Notification notification;
  notification.type = static_cast<service::NotificationType>(in.Int());
  in.Int();  // the state
  notification.path = std::string(in.String());
  notification.zxid = zxid;
  // -1: what was missed of a one-shot watch that is armed again.
  if (zxid == Zxid(-1)) notification.ordinal = statemachine::Cursor::kAll;
  ToClient([notification](LinkListener& client) { client.OnNotification(notification); });
}

void ZookeeperLink::OnGranted(JuteReader in) {
  in.Int();
  const int32_t timeout_ms = in.Int();
  if (timeout_ms <= 0) {
    return ToClient([](LinkListener& client) { client.OnClose(service::CloseReason::kSessionExpired, "timeout 0"); });
  }
  service::ConnectResult result;
  result.timeout = absl::Milliseconds(timeout_ms);
  result.session = SessionId(in.Long());
  result.password = std::string(in.String());
  result.zxid = seen_;  // nobody says; the first read will tell
  SYNOD_CHECK(in.ok());
  ToClient([result](LinkListener& client) { client.OnConnected(result); });
}

void ZookeeperLink::OnReplyFrame(int32_t xid, Zxid zxid, int32_t error, JuteReader in) {
  // L17: once a rate or a refusal has delayed requests, a pong may overtake them, or be a heartbeat that answers no
  // ping.
  if (xid == frontdoor::zookeeper::kPingXid &&
      (refused_ || server_.service->tenants().total_hits() != access::PerResource<uint64_t>{})) {
    const auto ping = std::find_if(sent_.begin(), sent_.end(), [xid](const Sent& sent) { return sent.xid == xid; });
    if (ping != sent_.end()) sent_.erase(ping);
    return ToClient([](LinkListener& client) { client.OnPong(0); });
  }
  SYNOD_CHECK(!sent_.empty() && sent_.front().xid == xid) << "a reply to " << xid << " out of order";
  const Sent sent = sent_.front();
  sent_.pop_front();
  if (sent.op == OpCode::kPing) return ToClient([ping = sent.id](LinkListener& client) { client.OnPong(ping); });
  if (sent.own) return;
  service::Reply reply;
  reply.id = sent.id;
  reply.zxid = zxid;
  reply.error = ToErrorCode(error);
  if (error == 0) {
    switch (sent.op) {
      case OpCode::kCreate2:
      case OpCode::kCreateContainer:
      case OpCode::kCreateTtl:
        reply.result.path = std::string(in.String());
        reply.result.stat = ReadStat(&in);
        break;
      case OpCode::kSetData:
        reply.result.stat = ReadStat(&in);
        break;
      case OpCode::kGetData:
        if (const auto data = in.Buffer()) reply.data = std::string(*data);
        reply.stat = ReadStat(&in);
        break;
      case OpCode::kCreateIfNotExists:
        reply.result.path = std::string(in.String());
        break;
      case OpCode::kFilteredList:
      case OpCode::kListWithStatsAndData:
        ReadKeeperList(&in, sent.op == OpCode::kListWithStatsAndData, &reply);
        break;
      case OpCode::kMultiRead:
        ReadBatch(&in, &reply);
        break;
      case OpCode::kMulti:
        DecodeMulti(&in, &reply);
        break;
      default:
        break;  // no body
    }
  }
  SYNOD_CHECK(in.ok() && in.rest().empty()) << "the reply to " << static_cast<int>(sent.op) << " has another form";
  refused_ |= reply.error == service::ToErrorCode(tree::Error::kRefusedDisk);
  ToClient([reply = std::move(reply)](LinkListener& client) mutable { client.OnReply(std::move(reply)); });
}

// 12.3, 12.4.
void ZookeeperLink::DecodeMulti(JuteReader* in, service::Reply* reply) {
  for (;;) {
    const auto type = static_cast<OpCode>(in->Int());
    const bool done = in->Bool();
    in->Int();
    if (done || !in->ok()) return;
    service::OpResult& result = reply->results.emplace_back();
    if (type == OpCode::kError) {
      const service::ErrorCode error = ToErrorCode(in->Int());
      result.error = static_cast<tree::Error>(error);
      if (reply->error == service::ErrorCode::kOk) reply->error = error;
      continue;
    }
    if (type == OpCode::kCreate2 || type == OpCode::kCreateIfNotExists) result.path = std::string(in->String());
    if (type == OpCode::kCreate2 || type == OpCode::kSetData) result.stat = ReadStat(in);
  }
}

}  // namespace

std::shared_ptr<ClientLink> MakeZookeeperLink(World* world, Endpoint server, absl::Duration delay,
                                              LinkListener* client) {
  return std::make_shared<ZookeeperLink>(world, std::move(server), delay, client);
}

}  // namespace synod::sim
