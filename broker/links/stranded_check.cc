#include "broker/links/stranded_check.h"

#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/maps.h"

namespace synod::broker::links {

void StrandedCheck::AddTo(cluster::LinkReport* report) const {
  Duty::AddTo(report);
  report->watched = last_answers_;
}

void StrandedCheck::Run() {
  last_answers_ = std::exchange(answers_, 0);
  std::vector<std::string> names;
  for (const auto& [id, topic] : context_.image->links().topics()) {
    if (topic.link != context_.name || !topic.promoted) continue;
    names.push_back(topic.name);
    for (auto it = source_ends_.lower_bound({topic.name, 0}); it != source_ends_.end() && it->first.topic == topic.name;
         ++it) {
      const int64_t from = topic.partition(it->first.partition).promoted_at;
      if (it->second <= std::max<int64_t>(from, 0)) continue;
      AddFault({cluster::kLinkStranded,
                from < 0 ? absl::StrCat("the source ends at offset ", it->second,
                                        ", and the partition was offline or missing at the promotion")
                         : absl::StrCat("the source has offsets ", from, " to ", it->second - 1,
                                        ", which were not copied before the promotion")},
               topic.name, it->first.partition);
    }
  }
  if (names.empty()) return;
  context_.source->ReadTopics(names, Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                if (topics.ok()) ReadEnds(*topics);
                              }));
}

void StrandedCheck::ReadEnds(const SourceTopics& topics) {
  const auto leaders = std::make_shared<std::map<TopicPartition, SourceLeader>>();
  for (const auto& [id, topic] : context_.image->links().topics()) {
    const SourceTopic* const source = cluster::Find(topics, topic.name);
    if (topic.link != context_.name || !topic.promoted || source == nullptr || topic.IsReplacedBy(source->id)) continue;
    for (int32_t i = 0; i < std::ssize(source->partitions); ++i) (*leaders)[{topic.name, i}] = source->partitions[i];
  }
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

}  // namespace synod::broker::links
