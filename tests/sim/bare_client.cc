#include "tests/sim/bare_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/sim/zookeeper_link.h"

namespace synod::sim {

BareClient::BareClient(World* world, EventTruth* truth, int id, const ClientOptions& options, PickServer pick_server)
    : SimClient(world, truth, id, options),
      pick_server_(std::move(pick_server)),
      zookeeper_(options.kind == ClientKind::kBareZookeeper) {}

void BareClient::Start() {
  Reconnect(absl::ZeroDuration());
  SimClient::Start();
}

// ---- connection ----

void BareClient::Reconnect(absl::Duration delay) {
  uint64_t generation = ++link_generation_;
  world_->At(delay, [this, generation] {
    if (generation == link_generation_) Connect();
  });
}

void BareClient::Connect() {
  std::optional<Endpoint> server = pick_server_(&random_);
  if (!server) return Reconnect(absl::Milliseconds(random_.Between(5, 50)));
  const absl::Duration delay = absl::Microseconds(random_.Between(50, 2000));
  link_ = zookeeper_ ? MakeZookeeperLink(world_, *std::move(server), delay, this)
                     : MakeNativeLink(world_, *std::move(server), delay, this);
  service::ConnectRequest request;
  request.session = session_;
  request.password = password_;
  request.timeout = options_.timeout;
  request.disconnect_grace = options_.grace;
  request.last_zxid = last_zxid_;
  request.may_read_only = options_.clickhouse;
  if (!zookeeper_) {
    for (const auto& [path, mzxid] : watched_) request.rearm.push_back({path, service::WatchKind::kData, {mzxid}});
    if (cursor_) request.rearm.push_back({"/", service::WatchKind::kPersistentRecursive, *cursor_});
  }
  last_heard_ = asked_at_ = world_->now();
  paused_ = false;
  link_->Open(std::move(request));
  PingLoop(link_generation_);
}

void BareClient::PingLoop(uint64_t generation) {
  world_->At(options_.timeout / 6, [this, generation] {
    if (generation != link_generation_) return;
    if (world_->now() - last_heard_ > options_.timeout * 2 / 3) {
      return Reset();
    }
    if (connected_) {
      // Its number is when it was sent.
      link_->Ping(static_cast<uint64_t>(absl::ToInt64Nanoseconds(world_->now())));
    }
    PingLoop(generation);
  });
}

void BareClient::Disconnect(bool tell_server) {
  connected_ = false;
  if (zookeeper_) LosePending();
  if (link_ == nullptr) return;
  link_->Leave(/*told=*/tell_server);
  link_ = nullptr;
}

void BareClient::GoAway(absl::Duration time) {
  Disconnect(/*tell_server=*/false);
  Reconnect(time);
}

void BareClient::Reset() {
  if (link_ == nullptr) return;
  Disconnect(/*tell_server=*/true);
  Reconnect(absl::Milliseconds(random_.Between(1, 20)));
}

void BareClient::Broken(const std::weak_ptr<void>& server) {
  if (link_ == nullptr || link_->server().owner_before(server) || server.owner_before(link_->server())) return;
  Disconnect(false);
  Reconnect(absl::Milliseconds(random_.Between(1, 20)));
}

void BareClient::OnConnected(const service::ConnectResult& result) {
  if (session_.value() != 0 && result.session != session_)
    return Violated("a resumed session came back under another id");
  const bool is_new = session_.value() == 0;
  if (is_new) ++counts_["sessions"];
  EndOfLost();  // S4: what an earlier connection had under way is refused from now on
  session_ = result.session;
  password_ = result.password;
  connected_ = true;
  last_heard_ = world_->now();
  alive_at_ = asked_at_;
  if (result.zxid < last_zxid_) Violated("a server behind the client took its session (S9)");
  // S2: everything unanswered again, under its number; reads too.
  counts_["re-sent"] += pending_.size();
  for (Op& op : pending_) {
    op.again = true;
    Submit(op);
  }
  if (options_.clickhouse && is_new) Issue({.request = {.operation = KeeperWorkload::Discovery()}, .discovery = true});
  if (zookeeper_) {
    Issue(SetWatchesOp());
  } else if (!std::exchange(watch_asked_, true)) {  // afterwards every connection arms it again
    Issue(WatchOp());
  }
}

void BareClient::OnPong(uint64_t ping) {
  last_heard_ = world_->now();
  alive_at_ = std::max(alive_at_, absl::Nanoseconds(static_cast<int64_t>(ping)));
}

void BareClient::OnClose(service::CloseReason reason, const std::string& message) {
  connected_ = false;
  link_ = nullptr;
  if (zookeeper_) LosePending();
  if (reason == service::CloseReason::kSessionExpired) SessionLost();
  if (reason == service::CloseReason::kProtocolError || reason == service::CloseReason::kAuthFailed) {
    Violated(absl::StrCat("the server closed with reason ", static_cast<int>(reason), ": ", message));
  }
  Reconnect(absl::Milliseconds(random_.Between(1, 50)));
}

void BareClient::SessionLost() {
  // Whoever was told that its session lives can count on it for the timeout; unless it closes connections, and asked
  // for less after that.
  const absl::Duration sure = options_.timeout * options_.timeout_per_mille / 1000;
  if (session_.value() != 0 && options_.grace == absl::ZeroDuration() && world_->now() < alive_at_ + sure &&
      !truth_->ForcedToExpire(session_)) {
    Violated(absl::StrCat("its session expired ", absl::FormatDuration(world_->now() - alive_at_),
                          " after a sign of life that was answered, and its timeout is ",
                          absl::FormatDuration(options_.timeout), " (S5, S6)"));
  }
  session_ = SessionId(0);
  password_.clear();
  next_sequence_ = Sequence(1);
  watch_asked_ = false;
  ForgetWatches();
  LosePending();
  keeper_.Restart();
}

void BareClient::LosePending() {
  for (const Op& op : std::exchange(pending_, {})) Lose(op);
}

// ---- requests ----

void BareClient::Send(Op op) {
  if (op.write && !zookeeper_) {
    op.request.sequence = next_sequence_;
    ++next_sequence_;
  }
  pending_.push_back(std::move(op));
  Submit(pending_.back());
}

void BareClient::Submit(const Op& op) {
  // Everything answered so far has left pending_. (Nothing is confirmed by a client that does not number.)
  Sequence confirmed = zookeeper_ ? Sequence(0) : next_sequence_;
  for (const Op& other : pending_) {
    if (other.write && !zookeeper_) {
      confirmed = other.request.sequence;
      break;
    }
  }
  link_->Submit(op.request, confirmed);
}

// As ZooKeeper's clients do before anything else (specs: ZooKeeper protocol, 13.5). Events that it missed of the
// persistent watch are gone: it hears of everything after the reply.
SimClient::Op BareClient::SetWatchesOp() {
  cursor_.reset();
  service::SetWatches set;
  for (const auto& [path, mzxid] : watched_) set.watches.push_back({path, service::WatchKind::kData, {last_zxid_}});
  set.watches.push_back({"/", service::WatchKind::kPersistentRecursive, {last_zxid_}});
  Op op;
  op.request.operation = std::move(set);
  return op;
}

void BareClient::OnReply(service::Reply reply) {
  last_heard_ = world_->now();
  if (pending_.empty() || pending_.front().request.id != reply.id) return Violated("a reply out of order");
  Op op = std::move(pending_.front());
  pending_.pop_front();
  if (reply.repeated && zookeeper_) return Violated("a client that numbers nothing got a repeated reply");
  Settle(std::move(op), reply);
}

void BareClient::OnNotification(const service::Notification& notification) {
  last_heard_ = world_->now();
  OnWatchFired(notification.path);
  // That of a one-shot watch that was due when it was armed again is none of the persistent one.
  const bool lost = notification.type == service::NotificationType::kEventsLost;
  if (lost || notification.ordinal != Cursor::kAll) OnEvent(notification);
}

}  // namespace synod::sim
