// link failover: makes linked topics writable without the source, and says what that loses (C5, C6).
#include <algorithm>

#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/links/writable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {

namespace cluster = broker::cluster;

absl::Status FailOverLink(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(StoredLink link, command.ReadLink());
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> topics, link.Select(command.options.topics));
  const std::vector<TopicPartition> partitions = PartitionsOfTopics(*command.local, topics);
  command.Say("plan", absl::StrCat("Topics: ", SomeNames(topics), " (", partitions.size(), " partitions)"));
  for (const std::string& name : topics) {
    const auto stale = [](const auto& entry) { return entry.second.stale; };
    if (!command.options.force && std::ranges::any_of(link.topics.at(name).partitions, stale))
      return absl::FailedPreconditionError(
          "topic " + name + " is stale, so it may hold keys that the source has deleted; add --force to accept that");
    if (!link.report.lagging.contains(name)) continue;
    const cluster::LinkLag& lag = link.report.lagging.at(name);
    command.Say("warning", absl::StrCat(name, " lacks at least ", Grouped(lag.records),
                                        " records, and has not been complete for at least ", lag.seconds, " s"));
  }
  SYNOD_RETURN_IF_ERROR(CheckProducerIds(command, partitions));
  // A failover must work while brokers are down here too.
  for (const PartitionProducer& producer :
       ProducersOf(*command.local, partitions).value_or(std::vector<PartitionProducer>())) {
    if (producer.open_from < 0) continue;
    command.Say("warning", absl::StrCat(producer.partition.ToString(), ": the transaction of producer ", producer.id,
                                        " from offset ", producer.open_from, " will be aborted"));
  }
  command.Say("plan",
              "Records that were not copied are lost, and a transaction can be committed in one partition and aborted "
              "in another.");
  if (!command.options.execute) {
    command.Say("plan", "Nothing was changed; add --execute to do this.");
    return absl::OkStatus();
  }
  Offsets ends;
  for (const auto& [leader, led] : command.local->ByLeader(partitions))
    ends.merge(OffsetsFromLeaders(*command.local, led, kafka::kLatest).value_or(kafka::ListedOffsets()).offsets);
  cluster::Loss loss{.kind = cluster::kFailoverLoss,
                     .reason = absl::StrCat("`synod link failover` gave up the records that link ", link.name,
                                            " had not copied; at its last report it was ", link.report.lag.records,
                                            " records behind")};
  for (const TopicPartition& partition : partitions)
    loss.Add({partition, ends.contains(partition) ? ends.at(partition) : -1});
  return MakeWritable(command, topics, ends, loss);
}

}  // namespace synod::cli
