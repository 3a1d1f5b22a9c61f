#include "tests/support/memory_ensemble.h"

#include <algorithm>
#include <optional>

#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"

namespace synod::sim {

using broker::cluster::Write;
using broker::cluster::WriteOutcome;
using broker::cluster::WriteResult;
using broker::cluster::ZnodeChange;

// ---- MessageLine ----

void MessageLine::Send(Task message) {
  state_->messages.push_back(std::move(message));
  executor_->PostAfter(delay_(), [line = std::weak_ptr(state_)] {
    if (const auto state = line.lock()) ++state->due;
    Run(line);
  });
}

void MessageLine::Run(const std::weak_ptr<State>& line) {
  Task message;
  if (const auto state = line.lock()) {
    if (state->held || state->due == 0 || state->messages.empty()) return;
    --state->due;
    message = std::move(state->messages.front());
    state->messages.pop_front();
  }
  if (message) std::move(message)();  // may destroy the line
}

void MessageLine::Hold(bool held) {
  state_->held = held;
  if (held) return;
  for (uint64_t i = 0; i < state_->due; ++i) {
    executor_->Post([line = std::weak_ptr(state_)] { Run(line); });
  }
}

void MessageLine::Clear() {
  const bool held = state_->held;
  state_ = std::make_shared<State>();
  state_->held = held;
}

// ---- MemoryEnsemble ----

MemoryEnsemble::MemoryEnsemble(Executor* executor, const Clock* clock, uint64_t seed, Options options)
    : executor_(executor), clock_(clock), random_(seed), options_(options) {}

MemoryEnsemble::~MemoryEnsemble() { SYNOD_CHECK(clients_.empty()) << "a client outlives its ensemble"; }

std::unique_ptr<MemoryEnsemble::Client> MemoryEnsemble::NewClient(Executor* loop) {
  auto client = std::unique_ptr<Client>(new Client(this, loop == nullptr ? executor_ : loop));
  clients_.push_back(client.get());
  return client;
}

absl::Duration MemoryEnsemble::Delay() {
  const auto low = static_cast<uint64_t>(absl::ToInt64Microseconds(options_.delay_min));
  const auto high = static_cast<uint64_t>(absl::ToInt64Microseconds(options_.delay_max));
  return absl::Microseconds(low == high ? low : random_.Between(low, high));
}

WriteOutcome MemoryEnsemble::Commit(const std::vector<Write>& writes) { return CommitAs(0, writes); }

WriteOutcome MemoryEnsemble::CommitAs(int64_t session, const std::vector<Write>& writes) {
  MemoryTree::Changes changes;
  writer_ = session;
  WriteOutcome outcome = tree_.Commit(writes, session, clock_->WallMillis(), &changes);
  if (outcome.result == WriteResult::kDone) Announce(std::move(changes));
  return outcome;
}

bool MemoryEnsemble::LacksRoomFor(const std::vector<Write>& writes) const {
  const auto stores = [this](const Write& write) {
    return write.kind != Write::Kind::kCheck && write.kind != Write::Kind::kDelete &&
           write.path.starts_with(full_below);
  };
  if (full_below.empty() || std::ranges::none_of(writes, stores)) return false;
  size_t before = 0;
  size_t after = 0;
  for (const Write& write : writes) {
    if (write.kind == Write::Kind::kCheck) continue;
    const std::optional<broker::cluster::Value> value = Get(write.path);
    if (!value || write.make_parents || write.kind == Write::Kind::kDeleteTree) return true;
    before += value->data.size();
    after += write.data.size();
  }
  return after > before || (after == before && !full_of_memory);
}

void MemoryEnsemble::Restore(MemoryTree tree) {
  tree_ = std::move(tree);
  sessions_.clear();
  for (Client* client : clients_) {
    client->Expire();
    if (client->image_ != nullptr) client->FillImage();
  }
}

static bool IsOutsideImage(const ZnodeChange& change) {
  return std::ranges::any_of(broker::cluster::kUnwatchedPaths,
                             [&](std::string_view path) { return change.path.starts_with(path); });
}

void MemoryEnsemble::Announce(MemoryTree::Changes changes) {
  for (const Observer& observer : observers_) observer(changes, tree_.zxid());
  std::erase_if(changes, IsOutsideImage);
  if (changes.empty()) return;
  const auto shared = std::make_shared<const MemoryTree::Changes>(std::move(changes));
  for (Client* client : clients_) client->Hear(shared, tree_.zxid());
}

void MemoryEnsemble::EndSession(int64_t session) {
  if (sessions_.erase(session) == 0) return;
  MemoryTree::Changes changes;
  if (tree_.EndSession(session, &changes)) Announce(std::move(changes));
}

// ---- MemoryEnsemble::Client ----

MemoryEnsemble::Client::Client(MemoryEnsemble* ensemble, Executor* loop)
    : ensemble_(ensemble),
      loop_(loop),
      requests_(ensemble->executor_, [ensemble] { return ensemble->Delay(); }),
      answers_(loop, [ensemble] { return ensemble->Delay(); }),
      changes_(loop, [ensemble] { return ensemble->Delay(); }) {
  session_ = ++ensemble_->last_session_;
  ensemble_->sessions_[session_] = this;
}

MemoryEnsemble::Client::~Client() {
  std::vector<Client*>& clients = ensemble_->clients_;
  clients.erase(std::find(clients.begin(), clients.end(), this));
  ensemble_->executor_->PostAfter(ensemble_->options_.disconnect_grace,
                                  [ensemble = ensemble_, session = session_, alive = std::weak_ptr(ensemble_->alive_)] {
                                    if (!alive.expired()) ensemble->EndSession(session);
                                  });
}

template <typename Result>
void MemoryEnsemble::Client::Call(std::function<Result()> execute, absl::AnyInvocable<void(Result)> done,
                                  Result unanswered) {
  const uint64_t number = ++last_call_;
  auto callback = std::make_shared<absl::AnyInvocable<void(Result)>>(std::move(done));
  open_[number] = [callback, unanswered = std::move(unanswered)] { (*callback)(unanswered); };
  requests_.Send([this, number, callback, session = session_, execute = std::move(execute)] {
    if (ensemble_->sessions_.count(session) == 0) return;
    answers_.Send([this, number, callback, result = execute()]() mutable {
      open_.erase(number);
      (*callback)(std::move(result));
    });
  });
}

void MemoryEnsemble::Client::Commit(std::vector<Write> writes, absl::AnyInvocable<void(WriteOutcome)> done) {
  const auto execute = [this, writes = std::move(writes)]() -> WriteOutcome {
    Random& random = ensemble_->random_;
    if (refuse_one_in != 0 && random.OneIn(refuse_one_in)) return {WriteResult::kNotDone, -1, "refused"};
    if (ensemble_->LacksRoomFor(writes))
      return {.result = WriteResult::kNotDone, .message = "the ensemble is full", .no_room = true};
    if (lose_one_in != 0 && random.OneIn(lose_one_in)) {
      if (random.OneIn(2)) ensemble_->CommitAs(session_, writes);
      return {WriteResult::kMayBeDone, -1, "the answer was lost"};
    }
    return ensemble_->CommitAs(session_, writes);
  };
  Call<WriteOutcome>(execute, std::move(done), {WriteResult::kMayBeDone, -1, "the session ended"});
}

void MemoryEnsemble::Client::Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) {
  const auto execute = [this, paths = std::move(paths)] {
    Values values(std::in_place);
    for (const std::string& path : paths) values->push_back(ensemble_->tree_.Get(path));
    return values;
  };
  Call<Values>(execute, std::move(done), std::nullopt);
}

void MemoryEnsemble::Client::List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) {
  const auto execute = [this, path = std::move(path), with_data] {
    Children children = ensemble_->tree_.Children(path);
    for (auto& [name, value] : *children) {
      if (!with_data) value.data.clear();
    }
    return children;
  };
  Call<Children>(execute, std::move(done), std::nullopt);
}

void MemoryEnsemble::Client::Follow(broker::cluster::ClusterImage* image,
                                    std::function<void(const broker::cluster::ImageDelta&)> moved) {
  SYNOD_CHECK(image_ == nullptr) << "a client follows with one image";
  image_ = image;
  moved_ = std::move(moved);
  FillImage();
}

void MemoryEnsemble::Client::FillImage() {
  MemoryTree::Changes nodes = ensemble_->tree_.All();
  std::erase_if(nodes, IsOutsideImage);
  changes_.Send(
      [this, nodes = std::move(nodes), zxid = ensemble_->tree_.zxid()] { moved_(image_->Replace(nodes, zxid)); });
}

void MemoryEnsemble::Client::Hear(const std::shared_ptr<const MemoryTree::Changes>& changes, int64_t zxid) {
  if (image_ == nullptr) return;
  const int times = repeat_one_in != 0 && ensemble_->random_.OneIn(repeat_one_in) ? 2 : 1;
  for (int i = 0; i < times; ++i) {
    changes_.Send([this, changes, zxid] { moved_(image_->Apply(*changes, zxid)); });
  }
}

void MemoryEnsemble::Client::Tell(SessionEvent event) {
  if (on_session_) on_session_(event);
}

void MemoryEnsemble::Client::HoldLines() {
  requests_.Hold(cut_);
  answers_.Hold(cut_);
  changes_.Hold(cut_ || image_held_);
}

void MemoryEnsemble::Client::HoldImage(bool held) {
  image_held_ = held;
  HoldLines();
}

void MemoryEnsemble::Client::Cut() {
  if (cut_) return;
  cut_ = true;
  HoldLines();
  const auto later = [this](Executor* where, absl::Duration delay, void (*run)(Client*)) {
    where->PostAfter(delay, [this, run, cuts = cuts_, alive = std::weak_ptr(alive_)] {
      if (!alive.expired() && cut_ && cuts_ == cuts) run(this);
    });
  };
  ++cuts_;
  later(loop_, ensemble_->options_.session_timeout * 2 / 3, [](Client* client) {
    client->lost_ = true;
    client->Tell(SessionEvent::kLost);
  });
  later(ensemble_->executor_, ensemble_->options_.session_timeout,
        [](Client* client) { client->ensemble_->EndSession(client->session_); });
}

void MemoryEnsemble::Client::Heal() {
  if (!cut_) return;
  cut_ = false;
  const bool lives = ensemble_->SessionLives(session_);
  if (!lives) {
    requests_.Clear();
    answers_.Clear();
  }
  HoldLines();
  loop_->Post([this, lives, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    if (!lives) {
      BeginSession();
    } else if (std::exchange(lost_, false)) {
      Tell(SessionEvent::kBack);
    }
  });
}

void MemoryEnsemble::Client::Expire() {
  ensemble_->EndSession(session_);
  requests_.Clear();
  answers_.Clear();
  if (cut_) return;  // it learns on Heal
  loop_->PostAfter(ensemble_->Delay(), [this, session = session_, alive = std::weak_ptr(alive_)] {
    if (!alive.expired() && !cut_ && session == session_) BeginSession();
  });
}

void MemoryEnsemble::Client::BeginSession() {
  if (ensemble_->SessionLives(session_)) return;
  if (!std::exchange(lost_, true)) Tell(SessionEvent::kLost);
  const std::weak_ptr<bool> alive = alive_;
  std::map<uint64_t, Task> unanswered = std::exchange(open_, {});
  session_ = ++ensemble_->last_session_;
  ensemble_->sessions_[session_] = this;
  lost_ = false;
  for (auto& [number, end] : unanswered) {
    if (!alive.expired()) std::move(end)();
  }
  if (!alive.expired()) Tell(SessionEvent::kNew);
}

}  // namespace synod::sim
