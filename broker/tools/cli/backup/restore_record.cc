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

std::optional<RestoreRecord> DecodeRestoreRecord(const std::string& data) {
  const JsonValue json = JsonValue::parse(data, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() || !json.contains("points") || !json["points"].is_object()) return std::nullopt;
  RestoreRecord record{.salvage = json.contains("salvage") && json["salvage"] == true};
  for (const auto& point : json["points"].items()) {
    const std::optional<topic_backup::PointName> name = topic_backup::ParsePointName(point.key());
    if (!name.has_value() || !point.value().is_object()) return std::nullopt;
    for (const auto& entry : point.value().items()) {
      RestoreRecord::Topic& topic = record.topics[entry.key()] = {*name};
      if (!entry.value().is_string() || !broker::TopicId::Parse(entry.value().get<std::string>(), &topic.id))
        return std::nullopt;
    }
  }
  return record.topics.empty() ? std::nullopt : std::optional(std::move(record));
}

}  // namespace

std::string RestoreRecord::Encode() const {
  std::map<std::string, std::map<std::string, std::string>> points;
  for (const auto& [name, topic] : topics) points[topic.point.ToString()][name] = topic.id.ToString();
  return JsonText({{"version", 1}, {"salvage", salvage}, {"points", points}});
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
  return !HasUnfinished(record) && std::ranges::any_of(record.topics, [this](const auto& entry) {
    return !entry.second.id.empty() && !Has(entry.first, entry.second);
  });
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
