#include "tests/sim/brokers/damage_rounds.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "broker/model/record_batch.h"
#include "broker/replication/log_damage.h"
#include "tests/sim/brokers/table.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {

using broker::BrokerId;
using broker::TopicPartition;
using broker::replication::Partition;

namespace {

constexpr absl::Duration kRepairTimeout = absl::Seconds(60);
constexpr absl::Duration kScrubTimeout = absl::Minutes(5);  // a log may have hundreds of damaged segments

using Batches = std::map<int64_t, std::string>;  // by base offset

// What a read_committed consumer gets. With `all`, also markers and aborted batches.
Batches BatchesOf(const Partition& replica, std::string_view bytes, bool all) {
  const auto aborted = replica.log()->AbortedTransactions(0, replica.log()->end_offset());
  Batches batches;
  while (!bytes.empty()) {
    const broker::BatchHeader batch = broker::BatchHeader::Decode(bytes);
    const bool hidden =
        batch.control() || batch.record_count == 0 || std::ranges::any_of(aborted, [&](const auto& each) {
          return batch.transactional() && each.producer_id == batch.producer_id &&
                 each.first_offset <= batch.base_offset && batch.base_offset < each.marker_offset;
        });
    if (all || !hidden) batches[batch.base_offset] = bytes.substr(0, batch.size_bytes());
    bytes.remove_prefix(batch.size_bytes());
  }
  return batches;
}

Partition* Replica(const RunParts& parts, BrokerId id, const TopicPartition& partition) {
  broker::node::Node* const node = parts.broker(id).node();
  return node == nullptr ? nullptr : node->replicas()->Find(partition.topic, partition.partition);
}

Partition* Leader(const RunParts& parts, const TopicPartition& partition) {
  const BrokerId id = parts.judge->states().states().at(partition).leader;
  Partition* const replica = id == broker::kNoBroker ? nullptr : Replica(parts, id, partition);
  return replica != nullptr && replica->role() == Partition::Role::kLeader ? replica : nullptr;
}

}  // namespace

bool AcceptListedGaps(const RunParts& parts, const LossChecker& losses) {
  bool accepted = false;
  for (const auto& [partition, state] : parts.judge->states().states()) {
    Partition* const leader = Leader(parts, partition);
    if (leader == nullptr || !losses.Find(partition, broker::cluster::kCorruptRecordsLoss).has_value()) continue;
    for (const auto& gap : leader->damage().repair().Gaps()) {
      leader->damage().repair().Accept(gap.range);
      parts.truth->OnGapAccepted(partition, gap.range.from, gap.range.to);
      accepted = true;
    }
  }
  return accepted;
}

void DamageRounds::KillAll() {
  for (const auto& each : *parts_.brokers) each->Crash(CrashKind::kKeepAll);
}

void DamageRounds::StartAll() {
  for (const auto& each : *parts_.brokers) each->Start();
}

// Where three replicas lose parts, or one stays intact, the first may also lose whole segments.
void DamageRounds::Damage(const TopicPartition& partition, int64_t end) {
  std::vector<BrokerId> replicas = parts_.judge->ReplicasOf(partition);
  std::ranges::rotate(replicas, replicas.begin() + static_cast<ptrdiff_t>(random_.Below(replicas.size())));
  const int64_t first = replicas.size() < 3 ? 1 : 0, shares = first + std::ssize(replicas);
  const bool compacted = partition.topic == kTableTopic || partition.topic == kBalancesTopic;
  for (int64_t share = first; share < shares - (compacted ? 1 : 0); ++share) {
    const int faults =
        parts_.broker(replicas[static_cast<size_t>(share - first)]).DamageShare(partition, {share, shares, end});
    (*parts_.counts)[compacted ? "faults in compacted replicas at once" : "faults in all replicas at once"] += faults;
  }
}

void DamageRounds::Verify(const std::vector<TopicPartition>& partitions) {
  const auto each_replica = [&](const auto& visit) {
    for (const TopicPartition& partition : partitions) {
      for (const BrokerId id : parts_.judge->ReplicasOf(partition)) {
        if (!visit(parts_.broker(id), Replica(parts_, id, partition)))
          return absl::StrCat(partition.ToString(), " of broker ", id.value());
      }
    }
    return std::string();
  };
  if (!parts_.loop->Await(kRepairTimeout, "a damaged replica is not opened", [&] {
        return each_replica([](SimBroker&, const Partition* replica) { return replica != nullptr; });
      })) {
    return;
  }
  each_replica([this](SimBroker& host, const Partition* replica) {
    host.node()->replicas()->ScrubberOf(replica->directory()).Request(replica->name());
    const SimVolume& target = *host.volumes()[random_.Below(host.volumes().size())];
    if (random_.OneIn(2) && host.Move(replica->name(), target)) ++(*parts_.counts)["moves of damaged replicas"];
    return true;
  });
  parts_.loop->Await(kScrubTimeout, "a scrubber does not finish", [&] {
    return each_replica([](SimBroker& host, const Partition* replica) {
      const broker::replication::Replicas& replicas = *host.node()->replicas();
      return replica != nullptr && std::ranges::none_of(replicas.directories(), [&](const auto& directory) {
               return replicas.ScrubberOf(directory.get()).RemainingBytes(replica->name()).has_value();
             });
    });
  });
}

bool DamageRounds::AwaitRepairs(const std::vector<TopicPartition>& partitions) {
  return parts_.loop->Await(kRepairTimeout, "damage is not repaired (B44)", [&] {
    for (const TopicPartition& partition : partitions) {
      const std::vector<BrokerId> replicas = parts_.judge->ReplicasOf(partition);
      for (const BrokerId id : replicas) {
        const Partition* const replica = Replica(parts_, id, partition);
        if (replica == nullptr || replica->log()->damaged_from() >= 0)
          return absl::StrCat(partition.ToString(), " of broker ", id.value());
      }
      if (Leader(parts_, partition) == nullptr ||
          parts_.judge->states().states().at(partition).isr.size() < replicas.size())
        return partition.ToString() + " is under-replicated";
    }
    return std::string();
  });
}

void DamageRounds::DamageAllReplicas(const std::vector<TopicPartition>& partitions) {
  std::map<TopicPartition, int64_t> ends;  // of what every replica has
  for (const TopicPartition& partition : partitions) {
    int64_t& end = ends[partition] = INT64_MAX;
    for (const BrokerId id : parts_.judge->ReplicasOf(partition))
      end = std::min(end,
                     Replica(parts_, id, partition) == nullptr ? 0 : Replica(parts_, id, partition)->high_watermark());
  }
  parts_.loop->Say("all replicas are damaged");
  KillAll();
  for (const auto& [partition, end] : ends) Damage(partition, end);
  StartAll();
  Verify(partitions);
  if (!AwaitRepairs(partitions)) return;
  for (const auto& [partition, end] : ends) {
    for (const BrokerId id : parts_.judge->ReplicasOf(partition)) {
      if (!parts_.broker(id).Bytes(partition, Replica(parts_, id, partition)->log()->end_offset()).has_value())
        return parts_.loop->Fail(absl::StrCat("the scrubber of broker ", id.value(), " has missed damage in ",
                                              partition.ToString(), " (B46)"));
    }
  }
}

void DamageRounds::LoseBatchEverywhere(const TopicPartition& partition) {
  const Partition* const first_leader = Leader(parts_, partition);
  if (first_leader == nullptr || !first_leader->log()->open_transactions().empty()) return;
  const int64_t end = first_leader->log()->end_offset();
  const std::string bytes = parts_.broker(first_leader->leader()).Bytes(partition, end).value_or("");
  const Batches all = BatchesOf(*first_leader, bytes, /*all=*/true);
  Batches expected = BatchesOf(*first_leader, bytes, /*all=*/false);
  if (all.empty()) return;
  const int64_t lost = std::next(all.begin(), static_cast<ptrdiff_t>(random_.Below(all.size())))->first;
  expected.erase(lost);
  parts_.loop->Say(absl::StrCat("all replicas of ", partition.ToString(), " lose the batch at offset ", lost));
  losses_.ExpectLoss(partition);
  KillAll();
  const std::vector<BrokerId> replicas = parts_.judge->ReplicasOf(partition);
  for (const BrokerId id : replicas) parts_.broker(id).DamageBatch(partition, lost);
  parts_.broker(replicas[random_.Below(replicas.size())])
      .LoseDirectory(partition, parts_.judge->states().states().at(partition));
  StartAll();
  if (!parts_.loop->Await(kRepairTimeout, "a gap stops the partition (B45)",
                          [this] { return parts_.judge->Unsettled(); }))
    return;
  Verify({partition});
  const bool listed = parts_.loop->Await(kRepairTimeout, "a gap is not listed (B45)", [&] {
    const auto loss = losses_.Find(partition, broker::cluster::kCorruptRecordsLoss);
    return loss.has_value() && loss->ranges.front().from_offset == lost ? "" : partition.ToString();
  });
  // The command repeats its request.
  if (!listed ||
      !parts_.loop->Await(kRepairTimeout, "an accepted gap stays (B45)",
                          [&] {
                            Partition* const leader = Leader(parts_, partition);
                            if (leader == nullptr) return "there is no leader";
                            AcceptListedGaps(parts_, losses_);
                            return leader->log()->damaged_from() < 0 ? "" : "the leader is damaged";
                          }) ||
      !AwaitRepairs({partition})) {
    return;
  }
  ++(*parts_.counts)["gaps accepted"];
  // This one sees nothing but the filler.
  SimBroker& copier = parts_.broker(replicas[random_.Below(replicas.size())]);
  copier.Crash(CrashKind::kKeepAll);
  copier.LoseDirectory(partition, parts_.judge->states().states().at(partition));
  copier.Start();
  if (!parts_.loop->Await(kRepairTimeout, "a filler is not copied (B45)", [&] {
        const Partition* const replica = Replica(parts_, BrokerId(copier.id()), partition);
        return replica == nullptr || replica->log()->end_offset() < end ? "the log is short"
                                                                        : parts_.judge->Unsettled();
      })) {
    return;
  }
  for (const BrokerId id : replicas) {
    const Partition& replica = *Replica(parts_, id, partition);
    const Batches found = BatchesOf(replica, parts_.broker(id).Bytes(partition, end).value_or(""), /*all=*/false);
    Batches wrong;
    std::ranges::set_symmetric_difference(found, expected, std::inserter(wrong, wrong.end()));
    for (const auto& [producer, open] : replica.log()->open_transactions()) wrong[open.first_offset];
    if (!wrong.empty()) {
      return parts_.loop->Fail(absl::StrCat("the gap at offset ", lost, " of ", partition.ToString(),
                                            " has changed offset ", wrong.begin()->first, " for broker ", id.value(),
                                            ", which has ", found.size(), " of ", expected.size(), " batches (B45)"));
    }
  }
}

}  // namespace synod::sim
