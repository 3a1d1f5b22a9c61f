// Faults of single log directories, and what an operator does with directories (B23 to B25).
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/sim/brokers/faults.h"

namespace synod::sim {
namespace {

// Other faults may keep it from being written.
void CommitThrough(SimBroker& broker, broker::cluster::Write write) {
  if (broker.up() && !broker.paused())
    broker.session()->store()->Commit({std::move(write)}, [](const broker::cluster::WriteOutcome&) {});
}

void PutThrough(SimBroker& broker, std::string path, std::string data) {
  auto write = broker::cluster::Write::Put(std::move(path), std::move(data));
  write.make_parents = true;
  CommitThrough(broker, std::move(write));
}

}  // namespace

void BrokerFaults::StrikeDirectory() {
  using Trouble = SimVolume::Trouble;
  SimBroker& broker = Any();
  SimVolume& volume = AnyVolume(broker);
  switch (random_.Below(13)) {
    case 0:
    case 1:
      return Disturb(broker, volume, Trouble::kHung, "hung");
    case 2:
      return Disturb(broker, volume, Trouble::kFrozen, "frozen");
    case 3:
      return Disturb(broker, volume, Trouble::kReadOnly, "read-only");
    case 4:
      return Disturb(broker, volume, Trouble::kDead, "dead");
    case 5:
      CrashOne(broker, CrashKind::kAny);
      return Disturb(broker, volume, Trouble::kUnmounted, "unmounted");
    case 6:
      return FailOnce(broker, volume);
    case 7:
      return Maintain(broker);
    case 8:
      return FailReads(broker, volume);
    default:
      return MoveReplicas(broker, volume);
  }
}

void BrokerFaults::Disturb(SimBroker& broker, SimVolume& volume, SimVolume::Trouble trouble, const char* name,
                           int64_t stretch) {
  if (volume.trouble() != SimVolume::Trouble::kNone) return;
  ++Count(absl::StrCat(name, " directories"));
  say_(absl::StrCat(volume.path(), " is ", name));
  broker.ExpectClosedLogs();
  volume.Begin(trouble);
  const absl::Duration lasts = stretch * absl::Milliseconds(random_.Between(10, random_.OneIn(3) ? 200 : 4000));
  world_->At(lasts, [this, &broker, &volume] {
    say_(volume.path() + " heals");
    broker.Heal(volume);
  });
}

// On one disk, or on storage that all brokers share (B27).
void BrokerFaults::FailReads(SimBroker& broker, SimVolume& volume) {
  ReadErrors errors;
  // Errors that spare some reads can last long enough to count as a bad sector, which is a loss like those of
  // SpoilDisk.
  if (fragile_ == nullptr && (restores_ == nullptr || judge_->Unsettled().empty()) && random_.OneIn(2)) {
    fragile_ = &broker;
    errors = random_.OneIn(2) ? ReadErrors{".log", 1} : ReadErrors{"", random_.Between(2, 10)};
  }
  const bool shared = random_.OneIn(3);
  for (const auto& each : *brokers_) {
    for (const auto& disk : each->volumes()) {
      if ((!shared && disk.get() != &volume) || disk->trouble() != SimVolume::Trouble::kNone) continue;
      disk->ChooseReadErrors(errors);
      // A replica drops a bad segment only after twice the lag time (B44).
      const bool bad_segments = !shared && errors.suffix == ".log";
      Disturb(*each, *disk, SimVolume::Trouble::kUnreadable, "unreadable", /*stretch=*/bad_segments ? 4 : 1);
    }
  }
}

void BrokerFaults::FailOnce(SimBroker& broker, SimVolume& volume) {
  if (!broker.up()) return;
  ++Count("single disk errors");
  say_(volume.path() + " will fail once");
  broker.ExpectClosedLogs();
  volume.FailOnce(random_.Below(40));
}

void BrokerFaults::MoveReplicas(SimBroker& broker, SimVolume& target) {
  if (!broker.up() || broker.paused() || broker.leaving()) return;
  if (random_.OneIn(4)) {
    PutThrough(broker, absl::StrCat("/config/brokers/", broker.id()),
               broker::cluster::EncodeConfig(
                   {{std::string(broker::cluster::kLogDirMoveRate), absl::StrCat(random_.Between(50'000, 500'000))}}));
  }
  bool moves = false;
  for (const auto& [partition, state] : judge_->states().states()) {
    if (!random_.OneIn(3) || !broker.Move(partition, target)) continue;
    moves = true;
    say_(absl::StrCat(partition.ToString(), " moves to ", target.path()));
  }
  if (!moves || random_.OneIn(2)) return;
  if (random_.OneIn(2)) return FailOnce(broker, AnyVolume(broker));
  AnyVolume(broker).disk().StopAfterSyncs(random_.Below(40));
}

void BrokerFaults::Maintain(SimBroker& broker) {
  const std::string path = broker::cluster::MaintenancePath(broker::BrokerId(broker.id()));
  say_(absl::StrCat("maintenance of broker ", broker.id()));
  SimBroker& through = Any();
  PutThrough(through, path, "");
  world_->At(absl::Milliseconds(random_.Between(100, 4000)), [this, &through, path] {
    Count("brokers in maintenance") += below_->Get(path).has_value() ? 1 : 0;
    CommitThrough(through, broker::cluster::Write::Delete(path));
  });
}

}  // namespace synod::sim
