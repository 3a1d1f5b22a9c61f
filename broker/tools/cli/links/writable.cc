#include "broker/tools/cli/links/writable.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/topic_settings.h"
#include "broker/tools/cli/links/fence.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/recovery/accepted_loss.h"
#include "broker/tools/cli/security/kafka_acls.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

// It is a fence that the link does not know as its own. Without the right to list ACLs, nothing is said.
void WarnOfCopiedFences(LinkCommand& command, const std::vector<std::string>& topics) {
  const auto acls = ListKafkaAcls(*command.local, FenceAclOf(std::nullopt));
  std::vector<std::string> fenced;
  for (const KafkaAcl& acl : acls.value_or(std::vector<KafkaAcl>())) {
    if (std::ranges::binary_search(topics, *acl.name)) fenced.push_back(*acl.name);
  }
  if (fenced.empty()) return;
  command.Say("warning", "an ACL here denies Write to User:* on " + SomeNames(fenced) +
                             "; remove it with `synod topic acl`, and also at the source while a link copies its ACLs");
}

}  // namespace

absl::Status CheckProducerIds(LinkCommand& command, const std::vector<TopicPartition>& partitions) {
  SYNOD_ASSIGN_OR_RETURN(const auto low, command.store.Get(cluster::kLowProducerIdsPath));
  if (!low.has_value() || command.options.producers_restarted) return absl::OkStatus();
  const int64_t limit = cluster::DecodeNumber(low->data.value_or("")).value_or(INT64_MAX);
  const auto producers = ProducersOf(*command.local, partitions);
  if (!producers.ok())
    return absl::UnavailableError(absl::StrCat("cannot check the copied producer ids (", producers.status().message(),
                                               "); see --producers-restarted"));
  for (const PartitionProducer& producer : *producers) {
    if (producer.id >= limit) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        producer.partition.ToString(), " has records of producer id ", producer.id,
        ", which this cluster may have given out before release 0.4. Restart its "
        "producers that have run since then and will write to these topics, and add --producers-restarted"));
  }
  return absl::OkStatus();
}

absl::Status MakeWritable(LinkCommand& command, const std::vector<std::string>& topics, const Offsets& ends,
                          const std::optional<cluster::Loss>& loss) {
  // All at once. A topic's entry is used once, so they are read again after a conflict.
  std::map<std::string, client::ListEntry> configs;
  const auto promote = [&](StoredLink::Topic* topic, std::vector<client::Operation>* more) -> absl::Status {
    if (loss.has_value() && topic->name == topics.front()) AddAcceptedLoss(*loss, more);
    topic->promoted = true;
    std::map<int32_t, cluster::LinkedPartition> partitions;
    for (const TopicPartition& name : PartitionsOfTopics(*command.local, {topic->name})) {
      const int64_t end = ends.contains(name) ? ends.at(name) : -1;
      const broker::LeaderEpoch epoch(command.local->metadata().Find(name)->leader_epoch);
      partitions[name.partition] = loss.has_value()
                                       ? topic->AfterFailover(name.partition, end, epoch)
                                       : cluster::LinkedPartition{.promoted_at = end, .promoted_epoch = epoch};
    }
    topic->partitions = std::move(partitions);
    if (topic->since_ms > 0) return absl::OkStatus();
    // An attached topic may still have the fence from its time as a source.
    if (!configs.contains(topic->name)) {
      SYNOD_ASSIGN_OR_RETURN(const auto nodes, command.store.Children("/config/topics"));
      for (const std::string& name : topics) configs[name] = {};
      for (const client::ListEntry& node : nodes) configs[node.name] = node;
    }
    const client::ListEntry node = std::move(configs.extract(topic->name).mapped());
    auto settings = cluster::SalvageConfig(node.data.value_or(""));
    if (settings.erase(broker::kReadOnlySetting) > 0)
      more->push_back(client::Operation::Set(cluster::TopicConfigPath(topic->name), cluster::EncodeConfig(settings),
                                             node.stat->version));
    return absl::OkStatus();
  };
  const bool whole = command.options.topics.empty();
  const auto end_link = [whole](cluster::Link* link) {
    // Nothing is left to copy, and a paused link would not look for stranded records.
    if (whole && !std::exchange(link->ended, true)) link->paused = false;
  };
  SYNOD_RETURN_IF_ERROR(command.store.Change(command.options.name, topics, promote, end_link));
  command.Say("done",
              topics.empty() ? "No topic is left to promote." : "Now writable here: " + SomeNames(topics) + ".");
  WarnOfCopiedFences(command, topics);
  return absl::OkStatus();
}

}  // namespace synod::cli
