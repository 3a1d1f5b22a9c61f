#include "tests/sim/brokers/synod_session.h"

#include <utility>

#include "broker/cluster/znode_layout.h"
#include "broker/coordination/operations.h"
#include "coordinator/base/check.h"
#include "coordinator/client/convert.h"
#include "coordinator/client/requests.h"
#include "tests/sim/brokers/synod_below.h"

namespace synod::sim {

using broker::cluster::Value;
using broker::cluster::Write;
using broker::cluster::WriteOutcome;
using broker::coordination::ZnodeEvent;

namespace {

constexpr uint32_t kPage = 10'000;

Value ValueOf(client::Data data, const client::Stat& stat) {
  return {std::move(data).value_or(""), stat.version, stat.czxid, stat.mzxid, stat.mtime_ms};
}

}  // namespace

SynodSession::SynodSession(World* world, SynodBelow* below, Executor* loop)
    : world_(world),
      below_(below),
      loop_(loop),
      clock_(world, absl::ZeroDuration()),
      random_(world->random().Fork()),
      follower_alarm_(loop, &clock_, [this] { DriveFollower(); }) {
  below_->Add(this);
  NewSession();
}

SynodSession::~SynodSession() {
  below_->Remove(this);
  // The kernel closes the connections of a dead process, unless the machine is dead too.
  if (random_.OneIn(4)) SetCut(true);
  if (watch_wire_ != nullptr) watch_wire_->Cancel(/*silently=*/cut_);
}

void SynodSession::Broken(const std::weak_ptr<void>& server) {
  session_->Broken(server);
  if (watch_wire_ != nullptr) watch_wire_->Broken(server);
}

void SynodSession::SetCut(bool cut) {
  cut_ = cut;
  session_->SetCut(cut);
  if (cut && watch_wire_ != nullptr) watch_wire_->Cancel(/*silently=*/true);
}

void SynodSession::Disturb(Random* random) { SetCut(!random->OneIn(2)); }

// ---- the session ----

void SynodSession::NewSession() {
  client::SessionTimes times;
  times.timeout = absl::Seconds(4);
  times.disconnect_grace = absl::Milliseconds(200);
  session_ = std::make_unique<LibrarySession>(
      LibrarySession::Surroundings{world_, loop_, &clock_, below_->addresses().size(),
                                   [this](size_t server) { return below_->server(server); }},
      times, random_.Fork(), [this](client::SessionState state) { OnState(state); });
  session_->SetCut(cut_);
}

// As coordination::Ensemble does it.
void SynodSession::OnState(client::SessionState state) {
  SYNOD_CHECK(state != client::SessionState::kClosed) << "the ensemble refuses a broker";
  if (state == client::SessionState::kLost) changed_(SessionChange::kLost);
  if (state == client::SessionState::kConnected) changed_(SessionChange::kHeld);
  if (state != client::SessionState::kExpired) return;
  loop_->Post([this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired()) return;
    NewSession();
    changed_(SessionChange::kNew);
  });
}

// ---- the store ----

void SynodSession::Submit(v1::Request request, Submitted done) {
  client::Submission submission;
  submission.request = std::move(request);
  submission.done = std::move(done);
  session_->Submit(std::move(submission));
}

void SynodSession::Commit(std::vector<Write> writes, absl::AnyInvocable<void(WriteOutcome)> done) {
  const size_t count = writes.size();
  broker::coordination::Operations operations = broker::coordination::OperationsOf(std::move(writes), client::Chroot());
  Submit(client::MultiRequest(std::move(operations.operations)),
         [this, count, write_of = std::move(operations.write_of), done = std::move(done)](const client::Error& error,
                                                                                          v1::Reply& reply) mutable {
           WriteOutcome outcome = broker::coordination::OutcomeOf(client::MultiFrom(error, reply), write_of, count);
           below_->Count(outcome.result);
           done(std::move(outcome));
         });
}

void SynodSession::Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) {
  std::vector<client::ReadOperation> operations;
  for (std::string& path : paths) operations.push_back(client::ReadOperation::Get(std::move(path)));
  Submit(client::MultiReadRequest(std::move(operations), client::ReadStrength::kLinearizable),
         [done = std::move(done)](const client::Error& error, v1::Reply& reply) mutable {
           client::Result<client::ReadResults> read = client::ReadResultsFrom(error, reply);
           if (!read.ok()) return done(std::nullopt);
           Values values(std::in_place);
           for (client::ReadResult& one : read.value().results) {
             values->push_back(one.error == client::ErrorCode::kNoNode
                                   ? std::nullopt
                                   : std::optional(ValueOf(std::move(one.data), one.stat.value_or(client::Stat()))));
           }
           done(std::move(values));
         });
}

void SynodSession::List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) {
  client::ListOptions options;
  options.limit = kPage;
  options.with_stat = true;
  options.with_data = with_data;
  Submit(client::ListRequest(std::move(path), std::move(options), client::ReadStrength::kLinearizable),
         [done = std::move(done)](const client::Error& error, v1::Reply& reply) mutable {
           client::Result<client::Listing> listing = client::ListingFrom(error, reply);
           if (!listing.ok()) {
             return done(listing.error().code == client::ErrorCode::kNoNode ? Children(std::in_place) : Children());
           }
           SYNOD_CHECK(!listing->more) << "a simulation has no such lists";
           Children children(std::in_place);
           for (client::ListEntry& entry : listing.value().entries)
             children->emplace_back(std::move(entry.name),
                                    ValueOf(std::move(entry.data), entry.stat.value_or(client::Stat())));
           done(std::move(children));
         });
}

// ---- the image ----

void SynodSession::Follow(broker::cluster::ClusterImage* image,
                          std::function<void(const broker::cluster::ImageDelta&)> moved) {
  image_ = image;
  moved_ = std::move(moved);
  feed_ = std::make_unique<broker::coordination::ImageFeed>(image_);
  BeginFollowing();
}

// As coordination::ImageWatcher does it.
void SynodSession::BeginFollowing() {
  ++followings_;
  feed_->Restart();
  read_begun_ = false;
  if (watch_wire_ != nullptr) std::exchange(watch_wire_, nullptr)->Cancel(cut_);
  client::FollowOptions options;
  options.path = "/";
  options.recursive = true;
  options.with_data = true;
  options.except.assign(broker::cluster::kUnwatchedPaths.begin(), broker::cluster::kUnwatchedPaths.end());
  options.progress = absl::Milliseconds(500);
  client::FollowCallbacks callbacks;
  callbacks.on_events = [this](std::vector<client::FollowEvent> events, client::Cursor cursor) {
    OnEvents(std::move(events), cursor);
  };
  callbacks.on_lost = [this](client::Cursor) {
    below_->CountLostEvents();
    loop_->Post([this, alive = std::weak_ptr<bool>(alive_)] {
      if (!alive.expired()) BeginFollowing();
    });
  };
  callbacks.on_failed = [](const client::Error& error) { SYNOD_CHECK(false) << error.ToString(); };
  follower_ = std::make_unique<client::Follower>(client::ServerList{below_->addresses(), client::Chroot()},
                                                 std::move(options), std::move(callbacks), random_.Next());
  follower_alarm_.RingAt(world_->now());
}

void SynodSession::DriveFollower() {
  follower_->OnTick(world_->now());
  if (follower_->TakeDisconnect() && watch_wire_ != nullptr) std::exchange(watch_wire_, nullptr)->Cancel(cut_);
  if (const auto connect = follower_->TakeConnect()) OpenWatch(*connect);
  const std::weak_ptr<bool> alive = alive_;
  std::vector<client::Follower::Task> tasks = follower_->TakeDeliveries();
  for (client::Follower::Task& task : tasks) {
    if (!alive.expired()) task();
  }
  if (alive.expired()) return;
  if (!tasks.empty()) follower_->OnDelivered(world_->now());
  follower_alarm_.RingAt(follower_->NextDeadline());
}

void SynodSession::OpenWatch(const client::Follower::Connect& connect) {
  const auto ended = [this, attempt = connect.attempt, following = followings_](const absl::Status& why) {
    if (following != followings_) return;
    follower_->OnEnded(attempt, why, world_->now());
    DriveFollower();
  };
  const std::optional<Endpoint> server = cut_ ? std::nullopt : below_->server(connect.server);
  if (!server.has_value()) {
    loop_->PostAfter(absl::Milliseconds(1), [ended, alive = std::weak_ptr<bool>(alive_)] {
      if (!alive.expired()) ended(absl::UnavailableError("refused"));
    });
    return;
  }
  WatchWire::Client end;
  end.loop = loop_;
  end.on_started = [this, attempt = connect.attempt] {
    follower_->OnStarted(attempt, world_->now());
    DriveFollower();
  };
  end.on_message = [this, attempt = connect.attempt](v1::WatchResponse& response) {
    follower_->OnResponse(attempt, response, world_->now());
    DriveFollower();
  };
  end.on_ended = ended;
  watch_wire_ = std::make_shared<WatchWire>(world_, *server, below_->Delay(), std::move(end));
  watch_wire_->Open(connect.request);
}

void SynodSession::OnEvents(std::vector<client::FollowEvent> events, client::Cursor cursor) {
  const int64_t zxid = cursor.ordinal == client::Cursor::kAll ? cursor.zxid : cursor.zxid - 1;
  if (!std::exchange(read_begun_, true)) ReadTree(zxid);
  std::vector<ZnodeEvent> changes;
  for (client::FollowEvent& event : events) {
    ZnodeEvent& change = changes.emplace_back();
    change.zxid = event.zxid;
    change.deleted = event.type == client::WatchEvent::Type::kDeleted;
    if (event.stat.has_value()) {
      change.node = {event.path, std::move(event.data).value_or(""), event.stat->version, event.stat->czxid,
                     event.stat->mzxid};
    }
    change.path = std::move(event.path);
  }
  Moved(feed_->OnEvents(std::move(changes), zxid));
}

void SynodSession::ReadTree(int64_t from) {
  below_->ReadTree(from, [this, following = followings_, alive = std::weak_ptr<bool>(alive_)](
                             std::vector<broker::cluster::ZnodeChange> nodes, int64_t newest) {
    if (alive.expired()) return;
    loop_->Post([this, following, alive, nodes = std::move(nodes), newest]() mutable {
      if (!alive.expired() && following == followings_) Moved(feed_->OnTree(std::move(nodes), newest));
    });
  });
}

void SynodSession::Moved(const broker::coordination::ImageFeed::Delta& delta) {
  if (delta.has_value()) moved_(*delta);
}

}  // namespace synod::sim
