#include "broker/links/duty.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::broker::links {

const cluster::LinkedTopic* LinkContext::Following(const std::string& topic) const {
  const cluster::LinkedTopic* const linked = cluster::FollowingTopic(*image, topic);
  return linked != nullptr && linked->link == name && !selection.ExcludesTopic(topic) ? linked : nullptr;
}

void LinkContext::LogFault(const cluster::LinkFault& fault) const {
  events->Add({"link " + name, "fault", fault.ToString(), /*warning=*/true});
}

Duty::Duty(const LinkContext* context) : context_(*context) { Schedule(absl::ZeroDuration()); }

void Duty::Schedule(absl::Duration delay) {
  context_.executor->PostAfter(delay, Then([this] { context_.link().paused ? RunPaused() : Run(); }));
}

void Duty::Close() {
  if (--open_ > 0) return;
  for (const cluster::LinkFault& fault : current_.faults) {
    const auto same = [&](const cluster::LinkFault& old) {
      return old.reason == fault.reason && old.topic == fault.topic;
    };
    if (std::ranges::none_of(last_.faults, same)) context_.LogFault(fault);
  }
  was_unreachable_ = last_.fault_counts.contains(cluster::kLinkUnreachable);
  last_ = std::exchange(current_, {});
  Schedule(context_.options->link_sync_interval / (std::exchange(hurries_, false) ? 10 : 1));
}

void Duty::AddFault(cluster::LinkFault fault, const std::string& topic, int32_t partition) {
  fault.topic = topic;
  fault.partition = partition;
  current_.Add(std::move(fault));
}

bool Duty::Failed(const absl::Status& status) {
  if (!status.ok()) AddFault(FaultOf(status));
  return !status.ok();
}

// One failed round is normal when a broker of the source restarts.
void Duty::AddTo(cluster::LinkReport* report) const {
  std::map<std::string, int64_t> unlisted = last_.fault_counts;
  if (!was_unreachable_) unlisted.erase(cluster::kLinkUnreachable);
  for (const cluster::LinkFault& fault : last_.faults) {
    if (!unlisted.contains(fault.reason)) continue;
    report->Add(fault);
    --unlisted[fault.reason];
  }
  for (const auto& [reason, count] : unlisted) report->fault_counts[reason] += count;
}

void Duty::CheckInvariants() const {
  SYNOD_CHECK(open_ > 0) << "no further round will begin";
  for (const cluster::LinkReport* report : {&current_, &last_}) {
    SYNOD_CHECK(!report->fault_counts.contains("")) << "a fault has no reason";
    SYNOD_CHECK_LE(std::ssize(report->faults), report->CountFaults());
  }
}

std::map<BrokerId, protocol::ListOffsetsRequest> RequestsForEnds(
    const std::map<TopicPartition, SourceLeader>& leaders) {
  std::map<BrokerId, protocol::ListOffsetsRequest> requests;
  for (const auto& [name, leader] : leaders) {
    if (leader.broker == kNoBroker) continue;
    auto& topics = requests[leader.broker].topics;
    if (topics.empty() || topics.back().name != name.topic) topics.push_back({name.topic});
    topics.back().partitions.push_back({name.partition, leader.epoch.value(), /*timestamp=*/-1});
  }
  return requests;
}

std::map<TopicPartition, int64_t> OffsetsIn(const protocol::ListOffsetsResponse& response) {
  std::map<TopicPartition, int64_t> offsets;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == 0 && partition.offset >= 0 && topic.name.size() <= UINT8_MAX)
        offsets[{topic.name, partition.partition_index}] = partition.offset;
    }
  }
  return offsets;
}

}  // namespace synod::broker::links
