#include "broker/links/stranded_check.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/cluster/link_rules.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {

void StrandedCheck::AddTo(cluster::LinkReport* report) const {
  Duty::AddTo(report);
  report->watched = last_answers_;
}

void StrandedCheck::Run() {
  last_answers_ = std::exchange(answers_, 0);
  const Topics known = LinkedTopics();
  for (const auto& [name, end] : source_ends_) {
    const auto topic = known.find(name.topic);
    const int64_t from = topic == known.end() ? 0 : topic->second->partition(name.partition).promoted_at;
    if (end <= std::max<int64_t>(from, 0) || (topic != known.end() && !IsPromoted(*topic->second))) continue;
    AddFault(
        {cluster::kLinkStranded, from < 0 ? absl::StrCat("the source ends at offset ", end,
                                                         ", and the partition was offline or missing at the promotion")
                                          : absl::StrCat("the source has offsets ", from, " to ", end - 1,
                                                         ", which were not copied before the promotion")},
        name.topic, name.partition);
  }
  const auto promoted = [this](const auto& entry) { return IsPromoted(*entry.second); };
  if (std::ranges::none_of(known, promoted)) return source_ends_.clear();
  context_.source->ReadTopics(std::nullopt, Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                if (topics.ok()) ReadEnds(*topics);
                              }));
}

StrandedCheck::Topics StrandedCheck::LinkedTopics() const {
  Topics topics;
  for (const auto& [id, topic] : context_.image->links().topics()) {
    if (topic.link == context_.name || !topics.contains(topic.name)) topics[topic.name] = &topic;
  }
  return topics;
}

void StrandedCheck::ReadEnds(const SourceTopics& topics) {
  const Topics known = LinkedTopics();
  const cluster::LinkSelection selection(context_.link());
  const auto leaders = std::make_shared<std::map<TopicPartition, SourceLeader>>();
  for (const auto& [name, source] : topics) {
    // A producer that was left behind may have created a topic since.
    const bool watched = known.contains(name) ? IsPromoted(*known.at(name)) && !known.at(name)->IsReplacedBy(source.id)
                                              : context_.link().ended && selection.HasTopic(name);
    for (int32_t i = 0; watched && i < std::ssize(source.partitions); ++i) (*leaders)[{name, i}] = source.partitions[i];
  }
  std::erase_if(source_ends_, [&](const auto& entry) {
    return !known.contains(entry.first.topic) && !leaders->contains(entry.first);
  });
  for (auto& [broker, request] : RequestsForEnds(*leaders)) {
    context_.source->Call(broker, std::move(request), {5, 7},
                          Then([this, leaders](const auto& response, ReceiveBuffer*) {
                            if (!response.ok()) return;
                            for (const auto& [name, end] : OffsetsIn(*response)) {
                              if (!leaders->contains(name)) continue;
                              source_ends_[name] = end;
                              ++answers_;
                            }
                          }));
  }
}

void StrandedCheck::CheckInvariants() const {
  Duty::CheckInvariants();
  SYNOD_CHECK(answers_ == 0 || !source_ends_.empty());
  for (const auto& [name, end] : source_ends_) SYNOD_CHECK(name.partition >= 0 && end >= 0) << name.ToString();
}

}  // namespace synod::broker::links
