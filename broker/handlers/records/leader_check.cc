#include "broker/handlers/records/leader_check.h"

#include <memory>
#include <string>
#include <utility>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::handlers {
namespace {

constexpr absl::Duration kLeaderCheckTimeout = absl::Seconds(1);

// Owned by its deadline, so that a read that hangs holds on to no request.
struct LeaderCheck {
  DataParts parts;
  std::vector<TopicPartition> partitions;
  absl::AnyInvocable<void(const LedEpochs&)> done;
  Deadlines::Id deadline;

  void Finish(const cluster::Store::Values& states) {
    parts.replicas->deadlines()->Cancel(deadline);
    LedEpochs led;
    for (size_t i = 0; states.has_value() && i < partitions.size(); ++i) {
      const std::optional<cluster::Value>& znode = (*states)[i];
      // A znode that the image has not seen belongs to a topic that was created again.
      if (!znode.has_value() || znode->czxid > parts.image->zxid()) continue;
      const auto state = cluster::DecodePartitionState(znode->data, znode->version);
      if (state.ok() && state->leader == parts.options->id) led[partitions[i]] = state->leader_epoch;
    }
    done(led);
  }
};

}  // namespace

void CheckLeaders(const DataParts& parts, std::vector<TopicPartition> partitions,
                  absl::AnyInvocable<void(const LedEpochs&)> done) {
  std::vector<std::string> paths;
  paths.reserve(partitions.size());
  for (const TopicPartition& partition : partitions) paths.push_back(cluster::PartitionStatePath(partition));
  const auto check = std::make_shared<LeaderCheck>(LeaderCheck{parts, std::move(partitions), std::move(done), {}});
  check->deadline = parts.replicas->deadlines()->After(kLeaderCheckTimeout, [check] { check->Finish(std::nullopt); });
  parts.store->Read(std::move(paths), [weak = std::weak_ptr(check)](const cluster::Store::Values& states) {
    if (const auto waiting = weak.lock()) waiting->Finish(states);
  });
}

}  // namespace synod::broker::handlers
