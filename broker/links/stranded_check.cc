#include "broker/links/stranded_check.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/cluster/maps.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

// Empty if the source has nothing that the copy lacks. `record` is null for a topic that was never copied.
std::string StrandedRecords(const cluster::LinkedTopic* record, int32_t partition, int64_t end) {
  const cluster::LinkedPartition stored =
      record == nullptr ? cluster::LinkedPartition{.promoted_at = 0} : record->partition(partition);
  const int64_t from = stored.promoted_at;
  if (end == 0 || end == from) return "";
  if (from < 0)
    return absl::StrCat("the source ends at offset ", end,
                        ", and the copy may lack any of its records, because at the promotion the partition was "
                        "offline, missing, diverged or not yet compared");
  if (end > from) {
    const std::string aborted = absl::StrCat(", and may have committed transactions from offset ", stored.aborted_from,
                                             " that the failover has aborted here");
    return absl::StrCat("the source has offsets ", from, " to ", end - 1,
                        ", which were not copied before the promotion", stored.aborted_from < 0 ? "" : aborted);
  }
  if (!record->source_id.empty()) return "";
  return absl::StrCat("the source ends at offset ", end, ", below the promotion at ", from,
                      "; it has no topic ids, so this may be a new topic of the same name");
}

}  // namespace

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
    if (std::string detail = StrandedRecords(record, name.partition, end.offset); !detail.empty())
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
                              source_ends_[name] = {ids->at(name), end};
                              ++answers_;
                            }
                          }));
  }
}

void StrandedCheck::CheckInvariants() const {
  Duty::CheckInvariants();
  SYNOD_CHECK(answers_ == 0 || !source_ends_.empty());
  for (const auto& [name, end] : source_ends_) SYNOD_CHECK(name.partition >= 0 && end.offset >= 0) << name.ToString();
}

}  // namespace synod::broker::links
