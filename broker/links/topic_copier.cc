#include "broker/links/topic_copier.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/links/link_groups.h"
#include "broker/cluster/links/link_rules.h"
#include "broker/cluster/maps.h"
#include "broker/cluster/stored_config.h"
#include "broker/cluster/znode_codec.h"
#include "broker/handlers/admin/topics/topic_change.h"
#include "broker/model/dead_letter.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

constexpr int8_t kTopicResourceType = 2;
constexpr size_t kTopicsPerDescribe = 1000;
constexpr size_t kCreationsPerRound = 500;
constexpr size_t kNewTopicsExaminedMax = 1000;  // in one round
constexpr size_t kUncopiedBytesMax = 64 << 10;
constexpr size_t kSettingBytesMax = 100;
constexpr const char* kRequiredSettings[] = {"cleanup.policy", "retention.ms", "retention.bytes"};

LeaderEpoch HighestEpoch(const SourceTopic& topic) {
  return std::ranges::max(topic.partitions, {}, &SourceLeader::epoch).epoch;
}

// Release 0.5 does not know this setting, so only the topics that need it get it.
cluster::ConfigText WithoutLetterDefault(cluster::ConfigText settings) {
  std::erase_if(settings,
                [](const auto& each) { return each.first == kTakesDeadLettersSetting && each.second == "false"; });
  return settings;
}

cluster::ConfigText WithCopiedSettings(const cluster::ConfigText& stored, const cluster::ConfigText& copied) {
  cluster::ConfigText settings = cluster::FromStoredConfig(stored);
  for (const auto& [key, value] : copied) settings[key] = value;
  return cluster::ToStoredConfig(WithoutLetterDefault(std::move(settings)));
}

}  // namespace

void TopicCopier::Run() {
  selected_.clear();
  const auto follows = [this](const auto& entry) {
    return entry.second.link == context_.name && !entry.second.promoted;
  };
  if (context_.link().ended && std::ranges::none_of(context_.image->links().topics(), follows)) return;
  context_.source->ReadTopics(std::nullopt, Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                if (Failed(topics.status())) return;
                                Select(*topics);
                                if (!selected_.empty()) ReadSettings("");
                              }));
}

TopicCopier::Promoted TopicCopier::PromotedTopics() const {
  Promoted promoted;
  for (const auto& [id, topic] : context_.image->links().topics()) {
    if (topic.link == context_.name && topic.promoted) promoted[topic.name] = id;
  }
  return promoted;
}

// Without ids, a topic counts as the promoted one of its name. StrandedCheck then compares their ends.
bool TopicCopier::Wants(const std::string& name, const SourceTopic& topic, const Promoted& promoted) const {
  if (context_.link().ended || !context_.selection.HasTopic(name)) return false;
  const TopicId* const id = cluster::Find(promoted, name);
  return id == nullptr || context_.image->links().topics().at(*id).IsReplacedBy(topic.id);
}

void TopicCopier::Select(const SourceTopics& topics) {
  const Promoted promoted = PromotedTopics();
  const bool only_new = std::exchange(only_new_, false);
  size_t added = 0;
  for (const auto& [name, topic] : topics) {
    if (topic.error != ErrorCode::kNone) continue;
    if (const cluster::LinkedTopic* const linked = context_.Following(name)) {
      if (linked->IsReplacedBy(topic.id)) continue;  // its leaders report that
      RaiseFloor(name, *linked, topic);
      // The settings of another log must not delete records that only this one has.
      const auto doubtful = [](const auto& entry) { return entry.second.unconfirmed; };
      if (!only_new && std::ranges::none_of(linked->partitions, doubtful)) selected_[name] = {topic};
    } else if (!Wants(name, topic, promoted)) {
      continue;
    } else if (context_.image->topic(name) != nullptr || context_.image->quarantined(name)) {
      AddFault({cluster::kLinkConflict,
                absl::StrCat(promoted.contains(name) ? "the source's topic is not the one that was promoted, and " : "",
                             "a topic of this name exists here or in quarantine; delete or purge it to have it copied, "
                             "or exclude it")},
               name);
    } else if (++added <= kNewTopicsExaminedMax) {
      selected_[name] = {topic};
    }
  }
  RecordUncopied(topics, promoted);
}

void TopicCopier::RecordUncopied(const SourceTopics& topics, const Promoted& promoted) {
  std::string names;
  for (const auto& [name, topic] : topics) {
    if (context_.Following(name) != nullptr || !Wants(name, topic, promoted)) continue;
    const bool fits = names.size() + name.size() < kUncopiedBytesMax;
    absl::StrAppend(&names, fits ? name : "(more)", "\n");
    if (!fits) break;
  }
  if (names == uncopied_ || context_.link().ended) return;
  auto write = cluster::Write::Put(cluster::SeenGroupsPath(context_.name), names);
  write.make_parents = true;
  context_.store->Commit(
      {std::move(write), context_.Unchanged()}, Then([this, names](const cluster::WriteOutcome& outcome) {
        uncopied_ = outcome.result == cluster::WriteResult::kDone ? std::optional(names) : std::nullopt;
      }));
}

void TopicCopier::ReadSettings(const std::string& from) {
  protocol::DescribeConfigsRequest request;
  auto next = selected_.lower_bound(from);
  for (; next != selected_.end() && request.resources.size() < kTopicsPerDescribe; ++next)
    request.resources.push_back({kTopicResourceType, next->first, cluster::CopiedSettings()});
  auto done = [this, rest = next == selected_.end() ? "" : next->first](const auto& response, ReceiveBuffer*) {
    if (Failed(response.status())) return;
    for (const auto& result : response->results) TakeSettings(result);
    if (!rest.empty()) return ReadSettings(rest);
    // The settings may be those of a topic that was created again meanwhile.
    context_.source->ReadTopics(std::nullopt, Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                  if (!Failed(topics.status())) Apply(*topics);
                                }));
  };
  // Always the same broker, because their defaults may differ.
  context_.source->Call(context_.source->brokers().begin()->first, std::move(request), Then(std::move(done)));
}

void TopicCopier::TakeSettings(const protocol::DescribeConfigsResponse::Results& result) {
  const auto selected = selected_.find(result.resource_name);
  if (selected == selected_.end()) return;
  if (result.error_code != 0) return AddFault(FaultOf("DescribeConfigs", result.error_code), selected->first);
  cluster::ConfigText settings;
  for (const auto& config : result.configs) {
    if (config.value.has_value() && std::ranges::count(cluster::CopiedSettings(), config.name) > 0)
      settings[config.name] = config.value->substr(0, kSettingBytesMax);
  }
  std::optional<std::string> problem = cluster::ProblemOfTopicConfig(settings);
  for (const std::string key : kRequiredSettings) {
    if (!settings.contains(key)) problem = key + " is missing";
  }
  if (problem.has_value())
    return AddFault({cluster::kLinkInvalid, "the source's settings: " + *problem}, selected->first);
  selected->second.settings = std::move(settings);
}

void TopicCopier::Apply(const SourceTopics& topics) {
  if (context_.link().paused) return selected_.clear();
  const Promoted promoted = PromotedTopics();
  handlers::PartitionBudget budget(context_);
  size_t created = 0;
  for (const auto& [name, selected] : std::exchange(selected_, {})) {
    const SourceTopic* const now = cluster::Find(topics, name);
    if (now == nullptr || now->id != selected.topic.id || selected.settings.empty()) continue;
    if (const cluster::LinkedTopic* const linked = context_.Following(name)) {
      if (linked->IsReplacedBy(now->id)) continue;
      AddPartitions(name, selected.topic.partitions.size());
      ChangeSettings(name, selected.settings);
    } else if (context_.image->topic(name) == nullptr && Wants(name, *now, promoted) && !acls_.MayLeaveTopicsOpen()) {
      if (created < kCreationsPerRound && Create(name, selected, cluster::Find(promoted, name), &budget)) ++created;
    }
  }
  only_new_ = created == kCreationsPerRound;
  if (only_new_) Hurry();
}

bool TopicCopier::Create(const std::string& name, const Selected& selected, const TopicId* earlier,
                         handlers::PartitionBudget* budget) {
  const SourceTopic& source = selected.topic;
  int32_t replicas = context_.link().replication_factor;
  if (replicas <= 0) replicas = static_cast<int32_t>(std::min(source.replicas, context_.image->known_brokers().size()));
  handlers::TopicPlan plan = handlers::PlanTopic(
      context_,
      {name, static_cast<int32_t>(source.partitions.size()), replicas, {}, WithoutLetterDefault(selected.settings)},
      budget);
  if (!plan.outcome.ok()) {
    AddFault({cluster::kLinkBlocked, plan.outcome.message}, name);
    return false;
  }
  plan.linked = {.link = context_.name,
                 .name = name,
                 .source_id = source.id,
                 .epoch_floor = HighestEpoch(source) + cluster::kLinkEpochGap,
                 .since_ms = context_.clock->WallMillis()};
  const cluster::LinkedTopic* const record =
      earlier == nullptr ? nullptr : &context_.image->links().topics().at(*earlier);
  plan.linked->fenced = record != nullptr && record->fenced;  // an ACL outlives its topic
  std::vector<cluster::Write> writes = handlers::CreationOf(plan);
  if (record != nullptr) writes.push_back(cluster::Write::Delete(cluster::LinkedTopicPath(*earlier), record->version));
  Commit(name, std::move(writes));
  return true;
}

void TopicCopier::RaiseFloor(const std::string& name, cluster::LinkedTopic linked, const SourceTopic& source) {
  const bool near = HighestEpoch(source) + cluster::kLinkEpochGap / 2 > linked.epoch_floor;
  const bool learns_id = linked.source_id.empty() && !source.id.empty();  // the source was upgraded
  if (!near && !learns_id) return;
  if (near) linked.epoch_floor = HighestEpoch(source) + cluster::kLinkEpochGap;
  if (learns_id) linked.source_id = source.id;
  const std::string path = cluster::LinkedTopicPath(context_.image->topic(name)->id);
  Commit(name, {cluster::Write::Set(path, EncodeLinkedTopic(linked), linked.version)});
}

void TopicCopier::AddPartitions(const std::string& name, size_t count) {
  if (context_.image->topic(name)->partitions.size() >= count) return;
  const auto grow = [parts = handlers::AdminParts(context_),
                     count](cluster::TopicInfo* topic) -> handlers::EntryResult {
    if (parts.image->links().Following(topic->id) == nullptr) return {ErrorCode::kPolicyViolation, "it was promoted"};
    return handlers::GrowTopic(parts, static_cast<int32_t>(count), std::nullopt, topic);
  };
  handlers::ChangeTopic(context_, name, grow, Then([this, name](const handlers::EntryResult& result) {
                          if (!result.ok())
                            AddFault({cluster::kLinkBlocked, "cannot add partitions: " + result.message}, name);
                        }));
}

void TopicCopier::ChangeSettings(const std::string& name, const cluster::ConfigText& settings) {
  const cluster::ConfigText& own = context_.image->topic_config(name);
  if (WithCopiedSettings(own, settings) == own) return;
  const std::string path = cluster::TopicConfigPath(name);
  const TopicId id = context_.image->topic(name)->id;
  auto write = [this, name, id, path, settings](const cluster::Store::Values& values) {
    if (!values.has_value() || !values->front().has_value() || context_.Following(name) == nullptr ||
        context_.image->topic(name)->id != id)
      return;
    const cluster::Value& stored = *values->front();
    const cluster::ConfigText before = cluster::SalvageConfig(stored.data),
                              after = WithCopiedSettings(before, settings);
    Commit(name, {cluster::Write::Set(path, cluster::EncodeConfig(after), stored.version),
                  NoteTombstoneRetention(name, before, after)});
  };
  context_.store->Read({path}, Then(std::move(write)));
}

cluster::Write TopicCopier::NoteTombstoneRetention(const std::string& name, const cluster::ConfigText& before,
                                                   const cluster::ConfigText& after) const {
  const std::string path = cluster::LinkedTopicPath(context_.image->topic(name)->id);
  const TopicSettings former = context_.config->SettingsWith(before);
  if (!former.compact || context_.config->SettingsWith(after).delete_retention_ms <= former.delete_retention_ms)
    return cluster::Write::Check(path, -1);
  cluster::LinkedTopic linked = *context_.Following(name);
  // Half of it, as in MayMissTombstone.
  linked.stale_before_ms =
      std::max(linked.stale_before_ms, context_.clock->WallMillis() - former.delete_retention_ms / 2);
  return cluster::Write::Set(path, EncodeLinkedTopic(linked), linked.version);
}

// After a conflict, the next round looks again.
void TopicCopier::Commit(const std::string& name, std::vector<cluster::Write> writes) {
  writes.push_back(context_.Unchanged());
  context_.store->Commit(std::move(writes), Then([this, name](const cluster::WriteOutcome& outcome) {
                           if (outcome.result == cluster::WriteResult::kNotDone)
                             AddFault({cluster::kLinkBlocked, handlers::NotWritten(outcome).message}, name);
                         }));
}

void TopicCopier::CheckInvariants() const {
  Duty::CheckInvariants();
  for (const auto& [name, selected] : selected_) {
    SYNOD_CHECK(selected.topic.error == ErrorCode::kNone && !selected.topic.partitions.empty()) << name;
    if (selected.settings.empty()) continue;
    for (const char* key : kRequiredSettings) SYNOD_CHECK(selected.settings.contains(key)) << name << " lacks " << key;
    for (const auto& [key, value] : selected.settings)
      SYNOD_CHECK(std::ranges::count(cluster::CopiedSettings(), key) > 0) << name << " has " << key;
  }
}

}  // namespace synod::broker::links
