// EncodeTombstone and DecodeTombstone of znode_codec.h.
#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_json.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {
namespace {

// Brokers name directories after it.
bool IsUndeleteName(const std::string& name) {
  constexpr size_t kLongest = 249;
  const auto legal = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-'; };
  return !name.empty() && name.size() <= kLongest && name != "." && name != ".." && std::ranges::all_of(name, legal);
}

absl::StatusOr<KeptTopic> ReadKeptTopic(const Parsed& json) {
  KeptTopic kept;
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "kept_until_ms", &kept.until_ms));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "partitions", &kept.partitions));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "replicas", &kept.replicas));
  const Parsed* const config = Member(json, "config");
  if (kept.partitions < 1 || config == nullptr || !config->is_object())
    return Wrong("\"partitions\" or \"config\" is invalid");
  for (auto item = config->begin(); item != config->end(); ++item)
    SYNOD_RETURN_IF_ERROR(ReadText(*config, item.key().c_str(), &kept.config[item.key()]));
  if (Member(json, "new_id") == nullptr) return kept;
  std::string id;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "new_id", &id));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "new_name", &kept.new_name));
  if (!TopicId::Parse(id, &kept.new_id) || kept.new_id.empty()) return Wrong("\"new_id\" is not a topic id");
  if (!IsUndeleteName(kept.new_name)) return Wrong("a topic name has up to 249 letters, digits, '.', '_' and '-'");
  return kept;
}

}  // namespace

std::string EncodeTombstone(const Tombstone& tombstone) {
  Json json = {{"version", 1}, {"topic", tombstone.topic}, {"deleted_ms", tombstone.deleted_ms}};
  if (!tombstone.kept.has_value()) return Text(json);
  const KeptTopic& kept = *tombstone.kept;
  json["kept_until_ms"] = kept.until_ms;
  json["partitions"] = kept.partitions;
  json["replicas"] = kept.replicas;
  json["config"] = Json::object();
  for (const auto& [name, value] : kept.config) json["config"][name] = value;
  if (!kept.new_id.empty()) {
    json["new_id"] = kept.new_id.ToString();
    json["new_name"] = kept.new_name;
  }
  return Text(json);
}

absl::StatusOr<Tombstone> DecodeTombstone(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  Tombstone tombstone;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "topic", &tombstone.topic));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "deleted_ms", &tombstone.deleted_ms));
  if (Member(json, "kept_until_ms") != nullptr) {
    SYNOD_ASSIGN_OR_RETURN(tombstone.kept, ReadKeptTopic(json));
  }
  return tombstone;
}

}  // namespace synod::broker::cluster
