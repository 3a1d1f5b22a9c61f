#include "tests/sim/library_client.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/client/requests.h"

namespace synod::sim {
namespace {

// ---- between the values of the service, which a simulated client thinks in, and those of the library ----

client::CreateOptions OptionsOf(const service::CreateOp& op) {
  client::CreateOptions options;
  options.mode = static_cast<client::CreateMode>(op.mode);
  options.ttl = absl::Milliseconds(op.ttl_ms);
  return options;
}

std::vector<client::Operation> OperationsOf(const std::vector<service::TreeOp>& ops) {
  std::vector<client::Operation> operations;
  for (const service::TreeOp& op : ops) {
    if (const auto* create = std::get_if<service::CreateOp>(&op)) {
      operations.push_back(client::Operation::Create(create->path, create->data, OptionsOf(*create)));
    } else if (const auto* gone = std::get_if<service::DeleteOp>(&op)) {
      operations.push_back(client::Operation::Delete(gone->path, gone->version));
    } else {
      const auto& check = std::get<service::CheckOp>(op);
      operations.push_back(client::Operation::Check(check.path, check.version));
    }
  }
  return operations;
}

// Of those that SimClient asks for.
v1::Request RequestOf(const service::Request& request) {
  const service::Operation& operation = request.operation;
  if (const auto* create = std::get_if<service::CreateOp>(&operation))
    return client::CreateRequest(create->path, create->data, OptionsOf(*create));
  if (const auto* set = std::get_if<service::SetDataOp>(&operation))
    return client::SetRequest(set->path, set->data, set->version);
  if (const auto* gone = std::get_if<service::DeleteOp>(&operation))
    return client::DeleteRequest(gone->path, gone->version);
  if (const auto* multi = std::get_if<service::MultiOp>(&operation))
    return client::MultiRequest(OperationsOf(multi->ops));
  if (const auto* txn = std::get_if<service::TxnOp>(&operation)) {
    std::vector<client::Compare> compares;
    for (const service::Compare& compare : txn->compares) compares.push_back(client::Compare::Exists(compare.path));
    return client::TxnRequest(std::move(compares), OperationsOf(txn->then_ops), OperationsOf(txn->else_ops));
  }
  if (const auto* watch = std::get_if<service::AddWatch>(&operation))
    return client::AddWatchRequest(watch->path, client::PersistentWatchKind::kPersistentRecursive);
  const auto& get = std::get<service::GetData>(operation);
  return client::GetRequest(get.path, static_cast<client::ReadStrength>(request.strength), get.watch);
}

tree::Stat StatOf(const v1::Stat& from) {
  tree::Stat stat;
  stat.version = from.version();
  stat.mzxid = Zxid(from.mzxid());
  return stat;
}

service::OpResult ResultOf(const v1::OpResult& from) {
  service::OpResult result;
  result.path = from.path();
  result.stat = StatOf(from.stat());
  return result;
}

// As much of it as SimClient judges.
service::Reply ReplyOf(const v1::Reply& from) {
  service::Reply reply;
  reply.zxid = Zxid(from.zxid());
  reply.error = static_cast<service::ErrorCode>(from.error());
  reply.repeated = from.repeated_reply();
  reply.result = ResultOf(from.result());
  for (const v1::OpResult& result : from.results()) reply.results.push_back(ResultOf(result));
  if (from.has_stat()) reply.stat = StatOf(from.stat());
  if (from.has_data()) reply.data = from.data().value();
  return reply;
}

service::Notification NotificationOf(const client::WatchEvent& event) {
  return {static_cast<service::NotificationType>(event.type), event.path, Zxid(event.zxid), event.ordinal};
}

// Its clock is no better than those of the servers; but for S8, which has less room than S7.
Pace DrawPace(const ClientOptions& options, Random random) {
  Pace pace;
  const uint32_t slowest = options.grace > absl::ZeroDuration() ? 1000 : options.timeout_per_mille;
  pace.clock_per_mille = static_cast<uint32_t>(random.Between(slowest, 2000 - slowest));
  return pace;
}

}  // namespace

LibraryClient::LibraryClient(World* world, EventTruth* truth, int id, const ClientOptions& options, size_t servers,
                             std::function<std::optional<Endpoint>(size_t server)> reach)
    : SimClient(world, truth, id, options),
      pace_(DrawPace(options, random_.Fork())),
      loop_(world, &pace_),
      clock_(world, absl::Seconds(100 * (id + 1)), &pace_),
      around_{world, &loop_, &clock_, servers, std::move(reach)} {
  truth->OnExpired([this](SessionId session) {
    if (truth_->ForcedToExpire(session)) return;
    // If it is stopped it does no harm, but must know when it goes on and has heard what happened.
    loop_.Post([this, session, time = clock_.Monotonic()] {
      if (session_->Holds(session, time))
        Violated("the ensemble ended a session that its client could believe in (S7, S8)");
    });
  });
}

void LibraryClient::Start() {
  NewSession();
  SimClient::Start();
}

// ---- the session ----

void LibraryClient::NewSession() {
  ++counts_["sessions"];
  EndOfLost();  // the session in whose name it was asked for is over
  ForgetWatches();
  last_zxid_ = Zxid(0);
  closing_ = false;
  client::SessionTimes times;
  times.timeout = options_.timeout;
  times.disconnect_grace = options_.grace;
  // One that waits long for a server that says nothing has to know better what it still may believe.
  if (random_.OneIn(2)) times.stall_timeout = options_.timeout * random_.Between(4, 9) / 10;
  session_ = std::make_unique<LibrarySession>(around_, times, random_.Fork(),
                                              [this](client::SessionState state) { OnState(state); });
  session_->SetCut(cut_);
  Issue(WatchOp());
}

void LibraryClient::OnState(client::SessionState state) {
  if (state == client::SessionState::kLost) ++counts_["sessions in doubt"];
  if (state == client::SessionState::kClosed && !closing_) return Violated("its session was closed, and not by itself");
  if (state == client::SessionState::kExpired || state == client::SessionState::kClosed)
    loop_.Post([this] { NewSession(); });
}

std::optional<SimClient::SignOfLife> LibraryClient::ReliesOn() const {
  const client::Session& session = session_->session();
  const absl::Duration left = session.HeldUntil() - clock_.Monotonic();
  if (left <= absl::ZeroDuration() || options_.grace > absl::ZeroDuration()) return std::nullopt;
  return SignOfLife{SessionId(session.session_id()), (options_.timeout * 2 / 3 - left) * 1000 / pace_.clock_per_mille};
}

void LibraryClient::CloseSession() {
  closing_ = true;
  ++unanswered_;
  client::Submission submission;
  submission.request = client::CloseRequest();
  submission.done = [this](const client::Error&, v1::Reply&) { --unanswered_; };
  session_->Submit(std::move(submission));
}

void LibraryClient::GoAway(absl::Duration time) {
  const uint64_t how = random_.Below(5);
  if (how == 0 && MayAsk()) return CloseSession();
  if (random_.OneIn(2)) {
    Reset();
    // S8: that ends its session soon; it comes back about then.
    if (options_.grace > absl::ZeroDuration()) time = options_.grace * random_.Between(1, 5);
  }
  (how <= 2 ? pace_.paused : cut_) = true;
  session_->SetCut(cut_);
  world_->At(time, [this, absence = ++absences_] {
    if (absence != absences_) return;
    pace_.paused = cut_ = false;
    session_->SetCut(false);
  });
}

// ---- requests ----

bool LibraryClient::MayAsk() const {
  const client::SessionState state = session_->session().state();
  return !pace_.paused && !closing_ && state != client::SessionState::kExpired;
}

// One that it let go of keeps its place in the session.
size_t LibraryClient::UnderWay() const { return std::max(unanswered_, session_->session().pending()); }

void LibraryClient::Send(Op op) {
  client::Submission submission;
  submission.request = RequestOf(op.request);
  if (std::holds_alternative<service::AddWatch>(op.request.operation)) {
    submission.watch = [this](const client::WatchEvent& event) { OnEvent(NotificationOf(event)); };
  } else {
    if (!op.watch_key.empty()) submission.watch = [this](const client::WatchEvent& event) { OnWatchFired(event.path); };
    if (!op.last) submission.deadline = clock_.Monotonic() + options_.patience;
  }
  ++unanswered_;
  submission.done = [this, op = std::move(op)](const client::Error& error, v1::Reply& reply) mutable {
    --unanswered_;
    if (reply.id() == 0) return OnFailed(op, error);
    if (op.request.id <= std::exchange(answered_, op.request.id)) Violated("answers came out of order (S9)");
    EndOfLost(op.request.id);
    Settle(std::move(op), ReplyOf(reply));
  };
  session_->Submit(std::move(submission));
}

// Raised by the library. What was not done is left out of the history: whoever is shown it refutes that.
void LibraryClient::OnFailed(const Op& op, const client::Error& error) {
  if (error.code != client::ErrorCode::kTimeout && error.code != client::ErrorCode::kSessionExpired &&
      error.code != client::ErrorCode::kClosed) {
    return Violated(absl::StrCat("a request failed with ", error.ToString()));
  }
  ++counts_[error.effect == client::Effect::kNotDone ? "not done" : "may have been done"];
  if (error.effect == client::Effect::kMayHaveBeenDone) Lose(op);
}

}  // namespace synod::sim
