#include "tests/sim/brokers/memory_below.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/znodes.h"
#include "broker/slots/slot_lookup.h"

namespace synod::sim {

class MemoryBelow::Session final : public EnsembleSession {
 public:
  Session(MemoryBelow* below, Executor* loop) : below_(below), client_(below->ensemble_.NewClient(loop)) {}

  broker::cluster::Store* store() override { return client_.get(); }
  void Follow(broker::cluster::ClusterImage* image,
              std::function<void(const broker::cluster::ImageDelta&)> moved) override {
    client_->Follow(image, std::move(moved));
  }
  void OnChange(std::function<void(SessionChange)> changed) override {
    client_->OnSession([changed = std::move(changed)](SessionEvent event) {
      changed(event == SessionEvent::kLost   ? SessionChange::kLost
              : event == SessionEvent::kBack ? SessionChange::kHeld
                                             : SessionChange::kNew);
    });
  }
  // Nobody renews the session of a stopped process.
  void SetPaused(bool paused) override { paused ? client_->Cut() : client_->Heal(); }

  void Disturb(Random* random) override {
    switch (random->Below(5)) {
      case 0:
        ++below_->cuts_;
        return client_->cut() ? client_->Heal() : client_->Cut();
      case 1:
        ++below_->expiries_;
        return client_->Expire();
      case 2:
        ++below_->images_held_;
        return client_->HoldImage(random->OneIn(2));
      case 3:
        client_->lose_one_in = random->OneIn(2) ? 4 : 0;
        client_->refuse_one_in = random->OneIn(2) ? 4 : 0;
        client_->repeat_one_in = random->OneIn(2) ? 4 : 0;
        return;
      default:
        return Heal();
    }
  }
  void Cut() override { client_->Cut(); }
  void Heal() override {
    client_->lose_one_in = client_->refuse_one_in = client_->repeat_one_in = 0;
    client_->HoldImage(false);
    client_->Heal();
  }

 private:
  MemoryBelow* const below_;
  const std::unique_ptr<MemoryEnsemble::Client> client_;
};

MemoryBelow::MemoryBelow(World* world)
    : loop_(world),
      clock_(world, absl::ZeroDuration()),
      ensemble_(&loop_, &clock_, world->random().Next(),
                {absl::Microseconds(100), absl::Milliseconds(4), absl::Seconds(3), absl::Milliseconds(200)}) {
  Observe([this](const MemoryTree::Changes& changes) {
    for (const broker::cluster::ZnodeChange& change : changes) JudgeWriter(change);
  });
}

// B8: only the owner of a group's slot writes below "/consumers/GROUP". Seldom does a former owner's write show in the
// offsets, but here it is known who writes.
void MemoryBelow::JudgeWriter(const broker::cluster::ZnodeChange& change) {
  namespace cluster = broker::cluster;
  if (!change.data.has_value() || !violation_.empty()) return;
  const cluster::ImagePath path = cluster::ParseImagePath(change.path);
  if (path.kind == cluster::ImagePath::Kind::kBroker) registered_[ensemble_.writer()] = broker::BrokerId(path.number);
  const auto writer = registered_.find(ensemble_.writer());
  // The same holds for the znode of a transactional id, except that the simulation creates some itself.
  const bool transaction = change.path.starts_with(cluster::kTransactionsPath) && change.version > 0;
  const bool share = change.path.starts_with(cluster::kSharesPath);
  if (!(transaction || share || change.path.starts_with(cluster::kGroupsPath)) || writer == registered_.end()) return;
  const std::vector<std::string> parts = absl::StrSplit(change.path, '/');
  // And for "/synod/shares/GROUP", except that leaders write ".../topics/ID/INCARNATION/PARTITION".
  if (parts.size() < 4 || (share && parts.size() == 8)) return;
  const std::string& name = transaction ? parts.back() : parts[share ? 3 : 2];
  const cluster::Value slot = Get(cluster::GroupSlotPath(broker::slots::SlotOf(name))).value();
  if (cluster::DecodeGroupSlot(slot.data, slot.version)->broker != writer->second)
    violation_ = absl::StrCat("broker ", writer->second.value(), " wrote ", change.path, " without its slot (B8)");
}

std::unique_ptr<EnsembleSession> MemoryBelow::Connect(Executor* loop) { return std::make_unique<Session>(this, loop); }

void MemoryBelow::Observe(Observer observer) {
  ensemble_.Observe(
      [observer = std::move(observer)](const MemoryTree::Changes& changes, int64_t) { observer(changes); });
}

bool MemoryBelow::SetFull(std::string_view below) {
  ensemble_.full_below = below;
  return true;
}

void MemoryBelow::AddCounts(RunCounts* counts) const {
  (*counts)["sessions cut off"] += cuts_;
  (*counts)["sessions expired"] += expiries_;
  (*counts)["images held back"] += images_held_;
}

}  // namespace synod::sim
