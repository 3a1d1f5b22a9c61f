#include "tests/sim/brokers/faults.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::sim {
namespace {

// B42. It is more than the default retention of records and of offsets.
constexpr absl::Duration kClockError = absl::Hours(24 * 8);

}  // namespace

BrokerFaults::BrokerFaults(World* world, BrokerNetwork* network, EnsembleBelow* below, ClusterJudge* judge,
                           ClusterJudge::Brokers* brokers, FaultPlan* plan, RunCounts* counts, Say say)
    : world_(world),
      network_(network),
      below_(below),
      judge_(judge),
      brokers_(brokers),
      plan_(plan),
      counts_(counts),
      say_(std::move(say)),
      random_(plan->Dice(0)) {}

void BrokerFaults::Next(int number) {
  Random dice = plan_->Dice(number);
  const uint64_t wait_ms = dice.Between(30, 900);
  world_->At(absl::Milliseconds(wait_ms), [this, number, dice] {
    if (ended_) return;
    Next(number + 1);
    if (!plan_->Strikes(number)) return;
    random_ = dice;
    Strike();
    if (random_.OneIn(5)) MoveClock();
  });
}

void BrokerFaults::Strike() {
  if (outdates_ && (imaged_ == nullptr || random_.OneIn(3))) OutdateDisks();
  for (uint64_t n = mix_ == Mix::kNoDirectories ? 0 : random_.Between(1, 2); n > 0; --n) StrikeDirectory();
  if (mix_ == Mix::kMostlyDirectories && !random_.OneIn(4)) return random_.OneIn(6) ? SpoilDisk() : void();
  SimBroker& broker = Any();
  SimVolume& volume = AnyVolume(broker);
  if (random_.OneIn(2)) AnyVolume(Any()).disk().ForgetCache();
  if (restores_ != nullptr && random_.OneIn(6)) return RestoreEnsemble();
  switch (random_.Below(18)) {
    case 0:
    case 1:
      return CrashOne(broker, CrashKind::kAny);
    case 2:
      return CrashOne(broker, CrashKind::kKeepAll);
    case 3:
      return CrashController();
    case 4:
      return CutPower();
    case 5:
    case 6:
      return PauseOne(random_.OneIn(3) && Controller() != nullptr ? *Controller() : broker);
    case 7:
    case 8:
      return Partition();
    case 9:
      ++Count("resets");
      return network_->Reset(broker.id());
    case 10:
      if (!broker.up() || broker.paused()) return;
      ++Count("clean leaves");
      say_(absl::StrCat("broker ", broker.id(), " leaves"));
      return broker.Leave();
    case 11:
      ++Count("slow disks");
      volume.SetSlow(static_cast<int>(random_.Between(10, 200)));
      return world_->At(absl::Milliseconds(random_.Between(100, 4000)), [&volume] { volume.SetSlow(1); });
    case 12:
      return SpoilDisk();
    case 13:
      if (broker.up()) volume.disk().StopAfterSyncs(random_.Below(40));
      return;
    case 14:
      return below_->Disturb(&random_);
    case 15:
      return FillDisk(broker);
    case 16:
      return TakeDescriptors(broker);
    default:
      if (broker.session() == nullptr || broker.paused()) return;
      ++Count("session faults");
      say_(absl::StrCat("broker ", broker.id(), " has trouble with the ensemble"));
      return broker.session()->Disturb(&random_);
  }
}

void BrokerFaults::LookAfter() {
  for (const auto& broker : *brokers_) {
    if (broker->vanished()) {
      ++Count("vanished");
      CrashOne(*broker, CrashKind::kAny);
    } else if (broker->left()) {
      ++Count("clean ends");
      say_(absl::StrCat("broker ", broker->id(), " has left"));
      broker->Crash(CrashKind::kKeepAll);
      StartLater(*broker, 500);
    }
  }
}

void BrokerFaults::StartLater(SimBroker& broker, uint64_t most_ms) {
  world_->At(absl::Milliseconds(random_.Between(10, most_ms)), [this, &broker] {
    if (broker.up()) return;
    say_(absl::StrCat("start broker ", broker.id()));
    if (!ended_ && random_.OneIn(8)) {
      ++Count("crashes set for a recovery");
      AnyVolume(broker).disk().StopAfterSyncs(random_.Below(40));
    }
    broker.Start();
  });
}

void BrokerFaults::CrashOne(SimBroker& broker, CrashKind kind) {
  if (!broker.up()) return;
  say_(absl::StrCat(kind == CrashKind::kKeepAll ? "kill" : "crash", " broker ", broker.id()));
  ++Count(kind == CrashKind::kKeepAll ? "kills" : "crashes");
  broker.Crash(kind);
  StartLater(broker, random_.OneIn(3) ? 4000 : 400);
}

void BrokerFaults::CutPower() {
  ++Count("power cuts");
  say_("power cut");
  for (const auto& broker : *brokers_) CrashOne(*broker, CrashKind::kAny);
}

SimBroker* BrokerFaults::Controller() {
  const auto value = below_->Get(std::string(broker::cluster::kControllerPath));
  if (!value.has_value()) return nullptr;
  const auto id = broker::cluster::DecodeController(value->data);
  return id.ok() ? (*brokers_)[static_cast<size_t>(id->value()) - 1].get() : nullptr;
}

void BrokerFaults::CrashController() {
  SimBroker* const controller = Controller();
  if (controller == nullptr || !controller->up()) return;
  ++Count("controllers killed");
  CrashOne(*controller, CrashKind::kKeepAll);
}

// Longer than its session lives, often: then it goes on as if nothing had happened, though others have its roles.
void BrokerFaults::PauseOne(SimBroker& broker) {
  if (!broker.up() || broker.paused()) return;
  ++Count("pauses");
  say_(absl::StrCat("pause broker ", broker.id()));
  broker.SetPaused(true);
  world_->At(absl::Milliseconds(random_.Between(10, 5000)), [this, &broker] {
    if (broker.paused()) say_(absl::StrCat("broker ", broker.id(), " goes on"));
    broker.SetPaused(false);
  });
}

void BrokerFaults::Partition() {
  ++Count("partitions");
  const int alone = Any().id();
  const bool from_all = random_.OneIn(2);
  for (const auto& other : *brokers_) {
    if (other->id() != alone && (from_all || random_.OneIn(2))) network_->Block(alone, other->id());
  }
  say_(absl::StrCat("cut off broker ", alone, from_all ? "" : " from some"));
  world_->At(absl::Milliseconds(random_.Between(50, 4000)), [this] { network_->HealAll(); });
}

void BrokerFaults::MoveClock() {
  if (std::exchange(clock_is_wrong_, true)) return;
  ++Count("wrong clocks");
  SimBroker* const broker = random_.OneIn(3) ? nullptr : &Any();
  say_(broker == nullptr ? "a coordinator's clock jumps"
                         : absl::StrCat("the clock of broker ", broker->id(), " jumps"));
  const absl::Duration error = random_.OneIn(3) ? -kClockError : kClockError;
  broker == nullptr ? void(below_->clock_errors[0] = error) : broker->SetClockError(error);
  // It may stay wrong after the faults have ended, so expiry must go on without it.
  world_->At(absl::Milliseconds(random_.Between(10, 12000)), [this] {
    if (!clock_stays_wrong_) CorrectClocks();
  });
}

void BrokerFaults::CorrectClocks() {
  clock_is_wrong_ = false;
  below_->clock_errors[0] = absl::ZeroDuration();
  for (const auto& broker : *brokers_) broker->SetClockError(absl::ZeroDuration());
}

void BrokerFaults::LeaveClockBehind(SimBroker& broker) {
  CorrectClocks();
  clock_is_wrong_ = clock_stays_wrong_ = true;
  say_(absl::StrCat("the clock of broker ", broker.id(), " stays behind"));
  broker.SetClockError(-kClockError);
}

// B12: neither of these two may end a broker.
void BrokerFaults::FillDisk(SimBroker& broker) {
  ++Count("full disks");
  SimVolume& volume = AnyVolume(broker);
  say_(volume.path() + " fills up");
  volume.disk().SetCapacity(volume.disk().used_bytes() + (random_.OneIn(2) ? 0 : random_.Below(30000)));
  world_->At(absl::Milliseconds(random_.Between(100, 4000)),
             [&volume] { volume.disk().SetCapacity(SimDisk::kUnlimited); });
}

void BrokerFaults::TakeDescriptors(SimBroker& broker) {
  if (!broker.up()) return;
  ++Count("descriptor shortages");
  say_(absl::StrCat("broker ", broker.id(), " runs out of descriptors"));
  broker.LimitDescriptors(random_.Below(6));
  world_->At(absl::Milliseconds(random_.Between(100, 3000)),
             [&broker] { broker.LimitDescriptors(SimDisk::kUnlimited); });
}

// Not while a disk is lost or damaged: then partitions wait for the operator.
void BrokerFaults::RestoreEnsemble() {
  if (fragile_ != nullptr && judge_->Unsettled().empty() && judge_->Damaged().empty()) fragile_ = nullptr;
  if (random_.OneIn(5)) {
    say_("the ensemble is backed up");
    return restores_->BackUp();
  }
  if (fragile_ != nullptr) return;
  if (random_.OneIn(2) && restores_->RollBack(*brokers_, &below_->calendar, &random_))
    return say_("the ensemble was rolled back");
  say_("the ensemble is restored");
  for (const auto& broker : *brokers_) Count("brokers down during a restore") += broker->up() ? 0 : 1;
  restores_->Restore();
}

// One broker at a time loses what it had on its disk, all of it or a bit: what the cluster promises to survive. It is
// down first, so that nothing it had on its way can change the in-sync sets any more.
void BrokerFaults::SpoilDisk() {
  if (fragile_ != nullptr && judge_->Unsettled().empty() && judge_->Damaged().empty()) fragile_ = nullptr;
  if (fragile_ != nullptr || (restores_ != nullptr && !judge_->Unsettled().empty())) return;
  SimBroker& broker = Any();
  if (!broker.up()) return;
  fragile_ = &broker;
  say_(absl::StrCat("broker ", broker.id(), " stops, for its disk"));
  broker.Crash(CrashKind::kKeepAll);
  world_->At(absl::Milliseconds(600), [this, &broker] {
    if (!broker.up() && !ended_ && judge_->EverythingIsHeld(broker.id())) Spoil(broker);
    StartLater(broker, 400);
  });
}

void BrokerFaults::Spoil(SimBroker& broker) {
  if (broker.volumes().size() > 1 && random_.OneIn(3)) {
    SimVolume& volume = AnyVolume(broker);
    ++Count("replaced directories");
    say_(volume.path() + " is replaced");
    return broker.Replace(volume);
  }
  if (random_.OneIn(3)) {
    for (const auto& [partition, state] : judge_->states().states()) {
      if (random_.OneIn(4) || !broker.LoseDirectory(partition, state)) continue;
      ++Count("lost directories");
      say_(absl::StrCat("broker ", broker.id(), " loses the directory of ", partition.ToString()));
    }
    return;
  }
  if (random_.OneIn(2)) {
    ++Count("wiped disks");
    say_(absl::StrCat("broker ", broker.id(), " has a new disk"));
    return broker.Wipe();
  }
  const bool removes = random_.OneIn(2);
  for (const auto& [partition, state] : judge_->states().states()) {
    if (removes) {
      if (random_.OneIn(4) || !broker.LoseFirstSegments(partition)) continue;
      ++Count("logs without their first segments");
      say_(absl::StrCat("broker ", broker.id(), " loses the first segments of ", partition.ToString()));
      continue;
    }
    const bool header = random_.OneIn(2);
    if (random_.OneIn(2) ||
        !(header ? broker.FlipHeaderBit(partition, /*checkpointed=*/true) : broker.Damage(partition)))
      continue;
    ++Count(header ? "flipped header bits" : "damaged logs");
    say_(absl::StrCat("the disk of broker ", broker.id(), " rots in ", partition.ToString()));
  }
}

void BrokerFaults::End() {
  if (std::exchange(ended_, true)) return;
  say_("the faults end");
  network_->HealAll();
  below_->Heal();
  for (const auto& broker : *brokers_) {
    for (const auto& volume : broker->volumes()) {
      volume->Calm();
      broker->Heal(*volume);
    }
    broker->SetPaused(false);
    if (broker->session() != nullptr) broker->session()->Heal();
    broker->Start();
  }
}

std::optional<broker::TopicPartition> BrokerFaults::GiveUpCorruptLastCopy() {
  if (fragile_ == nullptr || !fragile_->up()) return std::nullopt;
  const broker::BrokerId id(fragile_->id());
  const auto own_or_lost = [id](const auto& member) {
    return member.first == id || member.second.log_dir_id == broker::cluster::kLostLogDirId;
  };
  for (const auto& [partition, state] : judge_->states().states()) {
    const auto* const replica = fragile_->node()->replicas()->Find(partition.topic, partition.partition);
    if (state.leader != id || replica == nullptr || replica->log()->damaged_from() < 0) continue;
    if (state.isr.size() < 2 || !std::ranges::all_of(state.registrations, own_or_lost)) continue;
    ++Count("corrupt last copies given up");
    say_("the operator removes the last copy of " + partition.ToString());
    fragile_->Crash(CrashKind::kKeepAll);
    fragile_->LoseDirectory(partition, state);
    fragile_->Start();
    return partition;
  }
  return std::nullopt;
}

}  // namespace synod::sim
