#include "broker/links/stranded_check.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/cluster/maps.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {

std::string StrandedCheck::StrandedRecords(const cluster::LinkedTopic* record, const TopicPartition& name,
                                           const End& end) const {
  const cluster::LinkedPartition stored =
      record == nullptr ? cluster::LinkedPartition{.promoted_at = 0} : record->partition(name.partition);
  if (end.offset == 0) return "";
  const auto may_lack_any = [&end](const char* why) {
    return absl::StrCat("the source ends at offset ", end.offset,
                        ", and the copy may lack any of its records, because ", why);
  };
  if (stored.promoted_at < 0)
    return may_lack_any("at the promotion the partition was offline, missing, diverged or not yet compared");
  const cluster::PartitionInfo* const here = context_.image->partition(name);
  if (stored.promoted_epoch != kNoEpoch && here != nullptr && here->state.has_value() &&
      here->state->unclean_epoch > stored.promoted_epoch)
    return may_lack_any("the partition has had an unclean election here since the promotion");
  const int64_t from = std::min(stored.promoted_at, end.of_copied_epoch);
  if (end.offset > from) {
    const std::string aborted = absl::StrCat(", and may have committed transactions from offset ", stored.aborted_from,
                                             " that the failover has aborted here");
    return absl::StrCat("the source has offsets ", from, " to ", end.offset - 1,
                        ", which were not copied before the promotion",
                        from < stored.promoted_at ? " (it has lost records, and used their offsets again)" : "",
                        stored.aborted_from < 0 ? "" : aborted);
  }
  if (end.offset == stored.promoted_at || !record->source_id.empty()) return "";
  return absl::StrCat("the source ends at offset ", end.offset, ", below the promotion at ", stored.promoted_at,
                      "; it has no topic ids, so this may be a new topic of the same name");
}

void StrandedCheck::AddTo(cluster::LinkReport* report) const {
  Duty::AddTo(report);
  report->watched = last_answers_;
}

void StrandedCheck::RunPaused() {
  last_answers_ = std::exchange(answers_, 0);
  if (const int64_t silent = std::exchange(asked_, 0) - last_answers_; silent > 0)
    AddFault({cluster::kLinkUnreachable,
              absl::StrCat("the source does not tell the end of ", silent,
                           " of the promoted partitions, so late writes to those are not noticed")});
  const Records records = RecordsOfSource();
  for (const auto& [name, end] : source_ends_) {
    const cluster::LinkedTopic* const record = RecordOf(records, name.topic, end.source_id);
    if (!IsWatched(record, name.topic)) continue;
    if (std::string detail = StrandedRecords(record, name, end); !detail.empty())
      AddFault({cluster::kLinkStranded, std::move(detail)}, name.topic, name.partition);
  }
}

void StrandedCheck::Run() {
  RunPaused();
  const auto promoted = [this](const auto& entry) {
    return entry.second.link == context_.name && entry.second.promoted;
  };
  if (std::ranges::none_of(context_.image->links().topics(), promoted)) return source_ends_.clear();
  context_.source->ReadTopics(std::nullopt, Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                if (!topics.ok()) return;
                                ReadEnds(*topics);
                                FindHidden(*topics);
                              }));
}

// The list of all topics omits those that the link's user may not describe, just as it omits deleted ones.
void StrandedCheck::FindHidden(const SourceTopics& listed) {
  std::vector<std::string> missing;
  for (const auto& [id, topic] : context_.image->links().topics()) {
    if (topic.link == context_.name && topic.promoted && !listed.contains(topic.name)) missing.push_back(topic.name);
  }
  if (missing.empty()) return;
  context_.source->ReadTopics(
      missing, Then([this](const absl::StatusOr<SourceTopics>& topics) {
        for (const auto& [name, topic] : topics.value_or(SourceTopics())) {
          if (topic.error == ErrorCode::kTopicAuthorizationFailed)
            AddFault({cluster::kLinkDenied,
                      "the link's user may not describe it at the source, so late writes are not noticed"},
                     name);
        }
      }));
}

StrandedCheck::Records StrandedCheck::RecordsOfSource() const {
  Records records;
  for (const auto& [id, topic] : context_.image->links().topics()) {
    const cluster::Link* const link = cluster::Find(context_.image->links().all(), topic.link);
    if (link != nullptr && link->source_cluster == context_.link().source_cluster) records.emplace(topic.name, &topic);
  }
  return records;
}

const cluster::LinkedTopic* StrandedCheck::RecordOf(const Records& records, const std::string& name,
                                                    const TopicId& source_id) const {
  const cluster::LinkedTopic* found = nullptr;
  for (auto [each, end] = records.equal_range(name); each != end; ++each) {
    const cluster::LinkedTopic* const record = each->second;
    if (record->IsReplacedBy(source_id)) continue;
    if (!record->promoted) return record;
    if (found == nullptr || record->link == context_.name) found = record;
  }
  return found;
}

bool StrandedCheck::IsWatched(const cluster::LinkedTopic* record, const std::string& name) const {
  if (record != nullptr) return record->link == context_.name && record->promoted;
  // A producer that was left behind may have created a topic since. Before the link's end, TopicCopier takes it.
  return context_.link().ended && context_.selection.HasTopic(name);
}

void StrandedCheck::ReadEnds(const SourceTopics& topics) {
  const Records records = RecordsOfSource();
  std::map<TopicPartition, SourceLeader> leaders;
  const auto ids = std::make_shared<std::map<TopicPartition, TopicId>>();
  for (const auto& [name, source] : topics) {
    if (!IsWatched(RecordOf(records, name, source.id), name)) continue;
    for (int32_t i = 0; i < std::ssize(source.partitions); ++i) {
      leaders[{name, i}] = source.partitions[i];
      (*ids)[{name, i}] = source.id;
    }
  }
  std::erase_if(source_ends_, [&](const auto& entry) {
    const auto& [name, end] = entry;
    const SourceTopic* const now = cluster::Find(topics, name.topic);
    if (now != nullptr && !now->id.empty() && !end.source_id.empty() && now->id != end.source_id) return true;
    return !leaders.contains(name) && RecordOf(records, name.topic, end.source_id) == nullptr;
  });
  asked_ = std::ssize(leaders);
  for (auto& [broker, request] : RequestsForEnds(leaders)) {
    context_.source->Call(broker, std::move(request), Then([this, ids](const auto& response, ReceiveBuffer*) {
                            if (!response.ok()) return;
                            for (const auto& [name, end] : OffsetsIn(*response)) {
                              if (!ids->contains(name)) continue;
                              source_ends_[name].source_id = ids->at(name);
                              source_ends_[name].offset = end;
                              ++answers_;
                            }
                          }));
  }
  ReadEndsOfCopiedEpochs(records, topics);
}

// A source that returns from a disaster may have lost records that were copied, and then puts new ones at their
// offsets.
void StrandedCheck::ReadEndsOfCopiedEpochs(const Records& records, const SourceTopics& topics) {
  std::map<BrokerId, protocol::OffsetForLeaderEpochRequest> requests;
  for (const auto& [name, source] : topics) {
    const cluster::LinkedTopic* const record = RecordOf(records, name, source.id);
    if (record == nullptr || !IsWatched(record, name)) continue;
    for (int32_t i = 0; i < std::ssize(source.partitions); ++i) {
      const SourceLeader& leader = source.partitions[i];
      const LeaderEpoch copied = record->partition(i).copied_epoch;
      if (leader.broker == kNoBroker || copied == kNoEpoch || leader.epoch <= copied) continue;
      protocol::OffsetForLeaderEpochRequest& request = requests[leader.broker];
      request.replica_id = -1;
      if (request.topics.empty() || request.topics.back().topic != name) request.topics.push_back({name});
      request.topics.back().partitions.push_back({i, leader.epoch.value(), copied.value()});
    }
  }
  const auto take = [this](const absl::StatusOr<protocol::OffsetForLeaderEpochResponse>& response, ReceiveBuffer*) {
    if (!response.ok()) return;
    for (const auto& topic : response->topics) {
      for (const auto& answer : topic.partitions) {
        const auto known = source_ends_.find({topic.topic, answer.partition});
        if (known != source_ends_.end() && answer.error_code == 0 && answer.end_offset >= 0)
          known->second.of_copied_epoch = answer.end_offset;
      }
    }
  };
  for (auto& [broker, request] : requests) context_.source->Call(broker, std::move(request), Then(take));
}

void StrandedCheck::CheckInvariants() const {
  Duty::CheckInvariants();
  SYNOD_CHECK(answers_ == 0 || !source_ends_.empty());
  for (const auto& [name, end] : source_ends_) SYNOD_CHECK(name.partition >= 0 && end.offset >= 0) << name.ToString();
}

}  // namespace synod::broker::links
