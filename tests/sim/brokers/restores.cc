#include "tests/sim/brokers/restores.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::sim {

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

void Restores::Restore() {
  constexpr int64_t kFirstFloor = 260'000'000'000'000;
  constexpr int64_t kZxidsPerDay = int64_t{86'400'000} * 4096;
  ++(*counts_)["restores"];
  (*counts_)["backups restored again"] += std::exchange(backup_used_, true) ? 1 : 0;
  (*counts_)["restores during a recovery"] += judge_->states().unrecovered() > 0 ? 1 : 0;
  MemoryTree tree = backup_;
  ++days_;
  tree.Jump(kFirstFloor + days_ * kZxidsPerDay, static_cast<int32_t>(100'000 + days_ * 10'000),
            hidden_ ? std::string(broker::cluster::kClusterIdPath) : "");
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
    if (cause.second.find("lost") == std::string::npos || Contains(status.without, cause.first)) continue;
    if (!std::all_of(partitions.begin(), partitions.end(), expected)) continue;
    ++(*counts_)["recoveries without a broker"];
    status.without.push_back(cause.first);
    ensemble_->Commit({broker::cluster::Write::Put(path, broker::cluster::EncodeRecoveryStatus(status))});
  }
}

}  // namespace synod::sim
