#include "broker/handlers/dispatch/request_allowance.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/protocol/request_size.h"

namespace synod::broker::handlers {
namespace {

// Monitors also ask each group about partitions for which it has no offset. Nothing stored bounds that product.
constexpr size_t kUncommittedEntriesMax = 1'000'000;
// DescribeConfigs may name every setting of every topic.
constexpr size_t kNamedSettingsPerTopic = 50;
constexpr size_t kSettingNameBytes = 32;

struct TopicTotals {
  size_t topics = 0;
  size_t partitions = 0;
  size_t name_bytes = 0;
};

// Twice: a Fetch may add and forget every partition, and a reassignment may double the replicas.
TopicTotals AllowTopics(const cluster::ClusterImage& image, RequestAmounts* limits) {
  TopicTotals totals{.topics = image.topics().size()};
  for (const auto& [name, topic] : image.topics()) {
    totals.partitions += topic.partitions.size();
    totals.name_bytes += name.size();
    limits->string_bytes += 2 * name.size() * topic.partitions.size();
    for (const cluster::PartitionInfo& partition : topic.partitions) limits->entries += 2 * partition.replicas.size();
  }
  limits->entries += 2 * (totals.topics + totals.partitions);
  limits->resources += totals.topics;
  limits->writes += totals.partitions;
  return totals;
}

// Returns an estimate for the whole cluster: names hash evenly to slots. Twice that leaves room for its error.
CoordinatedCount AllowCoordinated(const std::function<CoordinatedCount()>& count, RequestAllowance* allowance) {
  CoordinatedCount all = count == nullptr ? CoordinatedCount() : count();
  if (!all.loaded || all.slots == 0) allowance->error = ErrorCode::kCoordinatorNotAvailable;
  for (size_t* const amount : {&all.names, &all.name_bytes, &all.offset_entries})
    *amount = *amount * cluster::kGroupSlots / std::max<size_t>(all.slots, 1);
  allowance->limits.entries += 2 * all.names;
  allowance->limits.string_bytes += 2 * all.name_bytes;
  allowance->limits.resources += 2 * all.names;
  allowance->limits.groups += 2 * all.names;
  return all;
}

void AllowOffsets(const CoordinatedCount& groups, const TopicTotals& totals, RequestAmounts* limits) {
  limits->entries += 2 * groups.offset_entries;  // each may be in a topic of its own
  limits->entries += std::min(groups.names * (totals.topics + totals.partitions), kUncommittedEntriesMax);
  limits->string_bytes += groups.names * totals.name_bytes;
}

void AllowSettings(const std::map<std::string, std::string>& settings, RequestAmounts* limits) {
  limits->entries += settings.size();
  for (const auto& [key, value] : settings) limits->string_bytes += key.size() + value.size();
}

// Users, quotas and the settings of groups. A user has two credentials at most, and a quota's entity two parts.
void AllowClientConfigs(const cluster::ClusterImage& image, RequestAmounts* limits) {
  for (const auto& [path, settings] : image.client_configs()) {
    limits->entries += 3;
    limits->string_bytes += 2 * path.size();
    limits->resources += 2;
    AllowSettings(settings, limits);
  }
}

}  // namespace

void CoordinatedCount::Add(std::string_view name, size_t offsets) {
  protocol::RequestSize size;
  size.Count(offsets, name.size());
  ++names;
  name_bytes += name.size();
  offset_entries += size.entries;
}

RequestAllowance AllowanceFor(protocol::ApiKey api, const cluster::ClusterImage& image,
                              const CoordinatedCounts& counts) {
  using enum protocol::ApiKey;
  RequestAllowance allowance;
  RequestAmounts* const limits = &allowance.limits;
  const TopicTotals totals = AllowTopics(image, limits);
  switch (api) {
    case kOffsetFetch:
    case kDescribeShareGroupOffsets:
      AllowOffsets(AllowCoordinated(counts.groups, &allowance), totals, limits);
      break;
    case kFindCoordinator:
      AllowCoordinated(counts.transactional_ids, &allowance);
      [[fallthrough]];
    case kDescribeGroups:
    case kConsumerGroupDescribe:
    case kShareGroupDescribe:
    case kDeleteGroups:
      AllowCoordinated(counts.groups, &allowance);
      break;
    case kDescribeTransactions:
    case kListTransactions:
      AllowCoordinated(counts.transactional_ids, &allowance);
      break;
    case kDescribeConfigs:
      AllowCoordinated(counts.groups, &allowance);
      AllowClientConfigs(image, limits);
      limits->entries += totals.topics * kNamedSettingsPerTopic;
      limits->string_bytes += totals.topics * kNamedSettingsPerTopic * kSettingNameBytes;
      break;
    case kAlterConfigs:
    case kIncrementalAlterConfigs:
      for (const auto& [name, topic] : image.topics()) AllowSettings(image.topic_config(name), limits);
      [[fallthrough]];
    case kAlterClientQuotas:
    case kDescribeUserScramCredentials:
    case kAlterUserScramCredentials:
      AllowClientConfigs(image, limits);
      break;
    default:
      break;
  }
  return allowance;
}

std::optional<std::string> FindExcess(const RequestAmounts& asked, const RequestAmounts& limits) {
  static constexpr std::pair<size_t RequestAmounts::*, const char*> kAmounts[] = {
      {&RequestAmounts::entries, "array entries"}, {&RequestAmounts::string_bytes, "bytes in strings"},
      {&RequestAmounts::resources, "resources"},   {&RequestAmounts::writes, "partitions to write to"},
      {&RequestAmounts::groups, "groups"},         {&RequestAmounts::filters, "filters"}};
  for (const auto& [amount, what] : kAmounts) {
    if (asked.*amount > limits.*amount) return DescribeExcess(asked.*amount, limits.*amount, what);
  }
  return std::nullopt;
}

std::string DescribeExcess(size_t amount, size_t limit, const char* what) {
  return absl::StrCat("the request has ", amount, " ", what, ", and the limit is ", limit, "; send less at a time");
}

}  // namespace synod::broker::handlers
