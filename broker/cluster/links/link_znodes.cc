#include "broker/cluster/links/link_znodes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "broker/cluster/links/link_rules.h"
#include "broker/cluster/znode_json.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {
namespace {

constexpr size_t kLinkNameBytesMax = 100;

bool HasFlag(const Parsed& object, const char* name) {
  const Parsed* const value = Member(object, name);
  return value != nullptr && *value == true;
}

absl::StatusOr<Parsed> ParseLinkZnode(std::string_view data, int32_t newest = 1) {
  SYNOD_ASSIGN_OR_RETURN(Parsed json, ParseObject(data));
  int32_t version = 0;
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "version", &version));
  if (version < 1 || version > newest) return Wrong(absl::StrCat("version ", version, " needs a later release"));
  return absl::StatusOr<Parsed>(absl::in_place, std::move(json));
}

absl::Status ReadLinkPatterns(const Parsed& object, const char* name, std::vector<std::string>* patterns) {
  const Parsed* const list = Member(object, name);
  if (list == nullptr) return absl::OkStatus();
  if (!list->is_array() || !std::ranges::all_of(*list, &Parsed::is_string))
    return Wrong(absl::StrCat("\"", name, "\" is not an array of strings"));
  for (const Parsed& pattern : *list) patterns->push_back(pattern.get<std::string>());
  return absl::OkStatus();
}

Json EncodeLinkedPartition(int32_t index, const LinkedPartition& partition) {
  Json json = {{"partition", index}};
  if (partition.unconfirmed) json["unconfirmed"] = true;
  if (partition.stale) json["stale"] = true;
  if (partition.current_ms > 0) json["current_ms"] = partition.current_ms;
  if (partition.promoted_at >= 0) json["promoted_at"] = partition.promoted_at;
  if (partition.restart_epoch != kNoEpoch) json["restart_epoch"] = partition.restart_epoch.value();
  if (partition.failover_epoch != kNoEpoch) json["failover_epoch"] = partition.failover_epoch.value();
  if (partition.promoted_epoch != kNoEpoch) json["promoted_epoch"] = partition.promoted_epoch.value();
  if (partition.copied_epoch != kNoEpoch) json["copied_epoch"] = partition.copied_epoch.value();
  if (partition.aborted_from >= 0) json["aborted_from"] = partition.aborted_from;
  if (partition.rewind_offset >= 0) {
    json["rewind_offset"] = partition.rewind_offset;
    json["rewind_epoch"] = partition.rewind_epoch.value();
  }
  return json;
}

absl::Status ReadLinkedPartition(const Parsed& json, LinkedTopic* topic) {
  if (!json.is_object()) return Wrong("a partition is not an object");
  int32_t index = 0;
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "partition", &index));
  LinkedPartition& partition = topic->partitions[index];
  const auto optional = [&json](const char* name, auto* out) {
    return Member(json, name) == nullptr ? absl::OkStatus() : ReadNumber(json, name, out);
  };
  SYNOD_RETURN_IF_ERROR(optional("current_ms", &partition.current_ms));
  SYNOD_RETURN_IF_ERROR(optional("promoted_at", &partition.promoted_at));
  SYNOD_RETURN_IF_ERROR(optional("aborted_from", &partition.aborted_from));
  SYNOD_RETURN_IF_ERROR(optional("rewind_offset", &partition.rewind_offset));
  for (const auto& [name, member] : {std::pair("rewind_epoch", &partition.rewind_epoch),
                                     {"restart_epoch", &partition.restart_epoch},
                                     {"failover_epoch", &partition.failover_epoch},
                                     {"promoted_epoch", &partition.promoted_epoch},
                                     {"copied_epoch", &partition.copied_epoch}}) {
    int32_t epoch = kNoEpoch.value();
    SYNOD_RETURN_IF_ERROR(optional(name, &epoch));
    *member = LeaderEpoch(epoch);
  }
  // Otherwise every election would empty the log again.
  if (partition.restart_epoch > topic->epoch_floor) return Wrong("\"restart_epoch\" is above \"epoch_floor\"");
  partition.unconfirmed = HasFlag(json, "unconfirmed");
  partition.stale = HasFlag(json, "stale");
  return partition.current_ms < 0 ? Wrong("\"current_ms\" is negative") : absl::OkStatus();
}

}  // namespace

bool IsLinkName(std::string_view name) {
  const auto allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  return !name.empty() && name.size() <= kLinkNameBytesMax && std::ranges::all_of(name, allowed);
}

std::string LinkPath(const std::string& name) { return std::string(kLinksPath) + "/" + name; }

std::string LinkedTopicPath(const TopicId& id) { return std::string(kLinkedTopicsPath) + "/" + id.ToString(); }

LinkedPartition LinkedTopic::AfterFailover(int32_t index, int64_t end, LeaderEpoch leader_epoch) const {
  const LinkedPartition now = partition(index);
  const bool below_floor = leader_epoch < epoch_floor;
  const bool awaits_rewind = below_floor && (now.rewind_offset >= 0 || now.restart_epoch == epoch_floor);
  // The log may have other records than the source, so its end says nothing of what was copied.
  if (now.unconfirmed || awaits_rewind) return {};
  // Below the floor, the log may have records of this epoch from before it was attached.
  if (below_floor) return {.promoted_at = end, .promoted_epoch = leader_epoch};
  // The permits no longer act. They stay for the leader, which alone knows whether it has applied them.
  return {.rewind_epoch = now.rewind_epoch,
          .rewind_offset = now.rewind_offset,
          .promoted_at = end,
          .restart_epoch = now.restart_epoch,
          .failover_epoch = leader_epoch};
}

std::string EncodeLink(const Link& link) {
  Json json = {{"version", UsesLinkChanges(link) ? 2 : 1},
               {"source_cluster", link.source_cluster},
               {"topics", link.topics},
               {"groups", link.groups},
               {"acls", link.acls},
               {"ended", link.ended},
               {"replication_factor", link.replication_factor},
               {"throttle", link.throttle}};
  if (link.paused) json["paused"] = true;
  if (!link.excluded_topics.empty()) json["excluded_topics"] = link.excluded_topics;
  if (!link.excluded_groups.empty()) json["excluded_groups"] = link.excluded_groups;
  return Text(json);
}

absl::StatusOr<Link> DecodeLink(std::string_view data, int32_t version) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseLinkZnode(data, /*newest=*/2));
  Link link{.paused = HasFlag(json, "paused"),
            .acls = HasFlag(json, "acls"),
            .ended = HasFlag(json, "ended"),
            .version = version};
  SYNOD_RETURN_IF_ERROR(ReadText(json, "source_cluster", &link.source_cluster));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "topics", &link.topics));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "groups", &link.groups));
  SYNOD_RETURN_IF_ERROR(ReadLinkPatterns(json, "excluded_topics", &link.excluded_topics));
  SYNOD_RETURN_IF_ERROR(ReadLinkPatterns(json, "excluded_groups", &link.excluded_groups));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "replication_factor", &link.replication_factor));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "throttle", &link.throttle));
  return link;
}

std::string EncodeLinkedTopic(const LinkedTopic& topic) {
  Json partitions = Json::array();
  for (const auto& [index, partition] : topic.partitions) {
    if (partition != LinkedPartition()) partitions.push_back(EncodeLinkedPartition(index, partition));
  }
  Json json = {{"version", 1},
               {"link", topic.link},
               {"name", topic.name},
               {"source_id", topic.source_id.ToString()},
               {"promoted", topic.promoted},
               {"fenced", topic.fenced},
               {"epoch_floor", topic.epoch_floor.value()},
               {"since_ms", topic.since_ms},
               {"partitions", partitions}};
  if (topic.stale_before_ms > 0) json["stale_before_ms"] = topic.stale_before_ms;
  return Text(json);
}

absl::StatusOr<LinkedTopic> DecodeLinkedTopic(std::string_view data, int32_t version) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseLinkZnode(data));
  LinkedTopic topic{.promoted = HasFlag(json, "promoted"), .fenced = HasFlag(json, "fenced"), .version = version};
  std::string source_id;
  int32_t floor = 0;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "link", &topic.link));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "name", &topic.name));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "source_id", &source_id));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "epoch_floor", &floor));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "since_ms", &topic.since_ms));
  if (Member(json, "stale_before_ms") != nullptr)
    SYNOD_RETURN_IF_ERROR(ReadNumber(json, "stale_before_ms", &topic.stale_before_ms));
  topic.epoch_floor = LeaderEpoch(floor);
  if (topic.epoch_floor > kSourceEpochMax + kLinkEpochGap) return Wrong("\"epoch_floor\" is too high");
  if (!TopicId::Parse(source_id, &topic.source_id)) return Wrong("\"source_id\" is not a topic id");
  const Parsed* const partitions = Member(json, "partitions");
  if (partitions == nullptr || !partitions->is_array()) return Wrong("\"partitions\" is missing or not an array");
  for (const Parsed& partition : *partitions) SYNOD_RETURN_IF_ERROR(ReadLinkedPartition(partition, &topic));
  return topic;
}

}  // namespace synod::broker::cluster
