#include "tests/sim/brokers/restores.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/rollback_mark.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"
#include "coordinator/state/statemachine/clock_floor.h"

namespace synod::sim {
namespace {

// The last mark that the volume has synced, or that it held when the broker went down.
broker::cluster::RollbackMark StoredMark(SimBroker& machine, SimVolume& volume) {
  if (machine.up()) return machine.node()->replicas()->directories().Find(volume.path())->journal()->synced_mark();
  broker::cluster::RollbackMark last;
  const std::string path = volume.path() + "/replica-journal";
  const std::string journal = volume.disk().Exists(path) ? volume.disk().Contents(path) : "";
  for (const absl::string_view line : absl::StrSplit(journal, '\n')) {
    const auto mark = broker::cluster::DecodeRollbackMark(std::string(line.substr(line.rfind(' ') + 1)));
    if (mark.has_value()) last = *mark;
  }
  return last;
}

bool KnowsMore(SimBroker& machine, const MemoryTree& snapshot) {
  const auto history = broker::cluster::HistoryName::Of(*snapshot.Get(std::string(broker::cluster::kClusterIdPath)));
  return std::ranges::all_of(machine.volumes(), [&](const auto& volume) {
    const broker::cluster::RollbackMark mark = StoredMark(machine, *volume);
    return std::pair(mark.history.start(), mark.zxid) > std::pair(history.start(), snapshot.zxid());
  });
}

int32_t ClusterIdVersion(const MemoryTree& tree) {
  return tree.Get(std::string(broker::cluster::kClusterIdPath)).value().version;
}

void WriteOffline(MemoryTree* tree, const broker::cluster::Write& write) {
  MemoryTree::Changes changes;
  SYNOD_CHECK(tree->Commit({write}, 0, 0, &changes).result == broker::cluster::WriteResult::kDone) << write.path;
}

}  // namespace

Restores::Restores(MemoryEnsemble* ensemble, ClusterJudge* judge, RunCounts* counts, bool hidden)
    : ensemble_(ensemble), judge_(judge), counts_(counts), hidden_(hidden) {
  auto create = broker::cluster::Write::Create(std::string(broker::cluster::kClusterIdPath),
                                               broker::cluster::EncodeClusterId("simulated"));
  create.make_parents = true;
  ensemble_->Commit({create});
}

void Restores::BackUp() {
  backup_ = ensemble_->tree();
  backup_used_ = false;
}

int64_t Restores::NextDay() {
  constexpr int64_t kFirstFloor = 260'000'000'000'000;
  constexpr int64_t kZxidsPerDay = int64_t{86'400'000} * statemachine::kFloorZxidsPerMs;
  return kFirstFloor + ++days_ * kZxidsPerDay;
}

void Restores::Restore() {
  ++(*counts_)["restores"];
  (*counts_)["backups restored again"] += std::exchange(backup_used_, true) ? 1 : 0;
  (*counts_)["restores during a recovery"] += judge_->states().unrecovered() > 0 ? 1 : 0;
  MemoryTree tree = backup_;
  const int64_t floor = NextDay();
  tree.Jump(floor, static_cast<int32_t>(100'000 + days_ * 10'000),
            hidden_ ? std::string(broker::cluster::kClusterIdPath) : "");
  Install(std::move(tree));
}

bool Restores::RollBack(const ClusterJudge::Brokers& brokers, Calendar* calendar, Random* random) {
  constexpr int64_t kMaxForeignWrites = 20'000;
  if (hidden_ || !std::ranges::all_of(brokers, [this](const auto& machine) { return KnowsMore(*machine, backup_); }))
    return false;
  ++(*counts_)["rollbacks"];
  for (const auto& machine : brokers) (*counts_)["brokers down during a rollback"] += machine->up() ? 0 : 1;
  calendar->wall_ms = statemachine::kFloorEpochMs + NextDay() / statemachine::kFloorZxidsPerMs;
  MemoryTree tree = backup_;
  // The snapshot's sessions expire.
  WriteOffline(&tree, broker::cluster::Write::DeleteTree(std::string(broker::cluster::kControllerPath)));
  for (const auto& machine : brokers)
    WriteOffline(&tree,
                 broker::cluster::Write::DeleteTree(broker::cluster::BrokerPath(broker::BrokerId(machine->id()))));
  const int64_t lost_zxid = ensemble_->tree().zxid();
  if (random->OneIn(2) && lost_zxid - tree.zxid() < kMaxForeignWrites) {
    ++(*counts_)["rollbacks whose zxid had caught up"];
    while (tree.zxid() <= lost_zxid) WriteOffline(&tree, broker::cluster::Write::Put("/other-application", ""));
  }
  Install(std::move(tree));
  rolled_back_ms_ = calendar->wall_ms;
  return true;
}

std::string Restores::WrongRollbackReports() const {
  const int32_t histories = ClusterIdVersion(ensemble_->tree()) - installed_version_;
  if (histories != (rolled_back_ms_ == 0 ? 0 : 1)) {
    return absl::StrCat("the brokers began ", histories, " histories after the last ",
                        rolled_back_ms_ == 0 ? "restore" : "rollback", " (K15)");
  }
  const auto reports_it = [this](const auto& entry) {
    const broker::cluster::Loss loss = broker::cluster::DecodeLossOrUnreadable(entry.first, entry.second.data, 0);
    return loss.kind == broker::cluster::kMetadataRollbackLoss && loss.time_ms == rolled_back_ms_ && !loss.acknowledged;
  };
  const auto losses = ensemble_->tree().Children(std::string(broker::cluster::kLossesPath));
  if (rolled_back_ms_ == 0 || std::ranges::any_of(losses, reports_it)) return "";
  return "the last rollback is not in the list of losses (K15)";
}

void Restores::Install(MemoryTree tree) {
  installed_version_ = ClusterIdVersion(tree);
  rolled_back_ms_ = 0;
  judge_->OnRestore(tree.All());
  if (observer_) observer_(tree.All());
  ensemble_->Restore(std::move(tree));
}

void Restores::GiveUpOnLostLogs(const std::string& topic, const std::function<bool(int32_t)>& expected) {
  const std::string path = broker::cluster::RecoveryStatusPath(topic);
  const auto node = ensemble_->Get(path);
  if (!node.has_value()) return;
  broker::cluster::RecoveryStatus status = *broker::cluster::DecodeRecoveryStatus(node->data);
  for (const auto& [cause, partitions] : status.waiting) {
    // The erased log of a sole member counts as outdated, because it ends before the stored position.
    const bool lost = cause.second.find("lost") != std::string::npos || cause.second == "has an outdated log";
    if (!lost || Contains(status.without, cause.first)) continue;
    if (!std::all_of(partitions.begin(), partitions.end(), expected)) continue;
    ++(*counts_)["recoveries without a broker"];
    status.without.push_back(cause.first);
    given_up_.insert(topic);
    const auto data = broker::cluster::AddBrokersToLeaveOut(ensemble_->Get(path)->data, {cause.first.value()}, status);
    ensemble_->Commit({broker::cluster::Write::Put(path, *data)});
  }
}

}  // namespace synod::sim
