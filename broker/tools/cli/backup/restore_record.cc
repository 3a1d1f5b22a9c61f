#include "broker/tools/cli/backup/restore_record.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

RestoreManner DecodeRestoreManner(const JsonValue& json) {
  const auto number = [&json](const char* key) {
    return json.contains(key) && json[key].is_number_unsigned() ? json[key].get<uint32_t>() : 0;
  };
  const auto flag = [&json](const char* key) { return json.contains(key) && json[key] == true; };
  return {static_cast<int32_t>(number("replication_factor")), flag("keep_retention"), flag("groups"), number("gaps"),
          number("gaps_crc")};
}

// Without the defaults, so that the record of many topics fits into a znode.
JsonValue EncodeRestoreManner(const RestoreManner& manner) {
  JsonValue json = JsonValue::object();
  if (manner.replication_factor > 0) json["replication_factor"] = manner.replication_factor;
  if (manner.keep_retention) json["keep_retention"] = true;
  if (manner.groups) json["groups"] = true;
  if (manner.gaps > 0) {
    json["gaps"] = manner.gaps;
    json["gaps_crc"] = manner.gaps_crc;
  }
  return json;
}

std::optional<RestoreRecord> DecodeRestoreRecord(const std::string& data) {
  const JsonValue json = JsonValue::parse(data, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() || !json.contains("points") || !json["points"].is_object()) return std::nullopt;
  RestoreRecord record;
  for (const auto& point : json["points"].items()) {
    const std::optional<topic_backup::PointName> name = topic_backup::ParsePointName(point.key());
    if (!name.has_value() || !point.value().is_object()) return std::nullopt;
    for (const auto& entry : point.value().items()) {
      RestoreRecord::Topic& topic = record.topics[entry.key()] = {*name};
      const JsonValue& value = entry.value();
      if (!value.contains("id") || !value["id"].is_string() ||
          !broker::TopicId::Parse(value["id"].get<std::string>(), &topic.id))
        return std::nullopt;
      topic.manner = DecodeRestoreManner(value);
    }
  }
  return record.topics.empty() ? std::nullopt : std::optional(std::move(record));
}

}  // namespace

std::string RestoreRecord::Encode() const {
  std::map<std::string, std::map<std::string, JsonValue>> points;
  for (const auto& [name, topic] : topics) {
    JsonValue& json = points[topic.point.ToString()][name] = EncodeRestoreManner(topic.manner);
    json["id"] = topic.id.ToString();
  }
  return JsonText({{"version", 1}, {"points", points}});
}

bool RestoreState::Has(const std::string& name, const RestoreRecord::Topic& topic) const {
  const auto found = topics.find(name);
  if (found == topics.end() || !topic.id.empty()) return found != topics.end() && found->second == topic.id;
  return unfinished.contains(name) && unfinished.at(name).since_ms == topic.point.time_ms;
}

bool RestoreState::HasUnfinished(const RestoreRecord& record) const {
  return std::ranges::any_of(record.topics, [this](const auto& entry) {
    return unfinished.contains(entry.first) && Has(entry.first, entry.second);
  });
}

bool RestoreState::IsAbandoned(const RestoreRecord& record) const {
  return !HasUnfinished(record) &&
         std::ranges::any_of(record.topics, [this](const auto& entry) { return !Has(entry.first, entry.second); });
}

absl::StatusOr<RestoreState> ReadRestoreState(ClusterZnodes& znodes) {
  namespace cluster = broker::cluster;
  RestoreState state;
  SYNOD_ASSIGN_OR_RETURN(const auto topics, znodes.Children(cluster::kTopicsPath));
  for (const client::ListEntry& node : topics) {
    const auto topic = cluster::DecodeTopic(node.data.value_or(""));
    state.topics[node.name] = topic.ok() ? topic->id : broker::TopicId();
  }
  SYNOD_ASSIGN_OR_RETURN(const auto deleting, znodes.Children(cluster::kDeleteTopicsPath));
  for (const client::ListEntry& node : deleting) state.topics.erase(node.name);
  SYNOD_ASSIGN_OR_RETURN(const auto linked, znodes.Children(cluster::kLinkedTopicsPath));
  for (const client::ListEntry& node : linked) {
    const auto topic = cluster::DecodeLinkedTopic(node.data.value_or(""), 0);
    if (topic.ok() && topic->restoring() && state.topics.contains(topic->name) &&
        state.topics.at(topic->name).ToString() == node.name)
      state.unfinished[topic->name] = *topic;
  }
  SYNOD_ASSIGN_OR_RETURN(const auto records, znodes.Children(kRestoresPath));
  for (const client::ListEntry& node : records) {
    // Without its record a restore still goes on, as one of release 0.4 does.
    if (std::optional<RestoreRecord> record = DecodeRestoreRecord(node.data.value_or("")))
      state.records[absl::StrCat(kRestoresPath, "/", node.name)] = *std::move(record);
  }
  return state;
}

}  // namespace synod::cli
