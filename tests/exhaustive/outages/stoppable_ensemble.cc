#include "tests/exhaustive/outages/stoppable_ensemble.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::sim {

// The ensemble's side of a session, which outlives the broker's process. What is posted to it reaches that process.
struct StoppableEnsemble::Record final : Executor {
  void Post(Task task) override {
    if (process != nullptr) process->Post(std::move(task));
  }
  void PostAfter(absl::Duration delay, Task task) override {
    if (process != nullptr) process->PostAfter(delay, std::move(task));
  }

  Executor* process = nullptr;  // null: it is dead
  std::unique_ptr<MemoryEnsemble::Client> client;
  std::function<void(SessionChange)> changed;
};

class StoppableEnsemble::Session final : public EnsembleSession {
 public:
  Session(StoppableEnsemble* ensemble, Record* record) : ensemble_(ensemble), record_(record) {}
  ~Session() override {
    record_->process = nullptr;
    record_->client->Cut();
    if (ensemble_->up_) ensemble_->ExpireAfter(kDisconnectGrace, record_);
  }

  broker::cluster::Store* store() override { return record_->client.get(); }
  void Follow(broker::cluster::ClusterImage* image,
              std::function<void(const broker::cluster::ImageDelta&)> moved) override {
    record_->client->Follow(image, std::move(moved));
  }
  void OnChange(std::function<void(SessionChange)> changed) override { record_->changed = std::move(changed); }
  void SetPaused(bool) override {}
  void Disturb(Random*) override {}
  void Cut() override { record_->client->Cut(); }
  void Heal() override { record_->client->Heal(); }

 private:
  StoppableEnsemble* const ensemble_;
  Record* const record_;
};

// Only this class ends sessions, so the MemoryEnsemble gets a timeout that is never reached.
StoppableEnsemble::StoppableEnsemble(World* world)
    : loop_(world),
      clock_(world, absl::ZeroDuration()),
      ensemble_(&loop_, &clock_, world->random().Next(),
                {absl::Microseconds(100), absl::Milliseconds(4), absl::Hours(24), absl::ZeroDuration()}) {
  auto create = broker::cluster::Write::Create(std::string(broker::cluster::kClusterIdPath),
                                               broker::cluster::EncodeClusterId("simulated"));
  create.make_parents = true;
  ensemble_.Commit({create});
}

StoppableEnsemble::~StoppableEnsemble() = default;

void StoppableEnsemble::Stop() {
  up_ = false;
  ++stops_;
  for (const auto& record : sessions_) {
    record->client->Cut();
    record->PostAfter(kSessionTimeout * 2 / 3, [record = record.get()] { record->changed(SessionChange::kLost); });
  }
}

void StoppableEnsemble::Start() {
  up_ = true;
  for (const auto& record : sessions_)
    record->process == nullptr ? ExpireAfter(kSessionTimeout, record.get()) : record->client->Heal();
}

bool StoppableEnsemble::HoldsSessionsOfDeadBrokers() const {
  return std::ranges::any_of(sessions_, [](const auto& record) { return record->process == nullptr; });
}

void StoppableEnsemble::ExpireAfter(absl::Duration delay, const Record* record) {
  loop_.PostAfter(delay, [this, record, stops = stops_] {
    if (stops == stops_) std::erase_if(sessions_, [record](const auto& each) { return each.get() == record; });
  });
}

std::unique_ptr<EnsembleSession> StoppableEnsemble::Connect(Executor* loop) {
  Record* const record = sessions_.emplace_back(std::make_unique<Record>()).get();
  record->process = loop;
  record->client = ensemble_.NewClient(record);
  if (!up_) record->client->Cut();
  return std::make_unique<Session>(this, record);
}

void StoppableEnsemble::Observe(Observer observer) {
  ensemble_.Observe(
      [observer = std::move(observer)](const MemoryTree::Changes& changes, int64_t) { observer(changes); });
}

}  // namespace synod::sim
