#include "broker/tools/cli/quarantined_topics.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::cli {
namespace {

using ZnodeJson = nlohmann::json;

// Reports name the epoch of the last batch. Clients may have seen later epochs, in which nothing was written, and they
// ignore a leader whose epoch is lower.
constexpr int64_t kAdoptionEpochGap = 1000;
constexpr int64_t kMaxReportedPartition = 1'000'000;
// Well below the 5,000 operations and 1 MB that every ensemble accepts by default.
constexpr size_t kAdoptionMultiOps = 1000;

ZnodeJson ParseZnode(const std::string& text) { return ZnodeJson::parse(text, nullptr, /*allow_exceptions=*/false); }

std::string ZnodeText(const ZnodeJson& json) { return json.dump(-1, ' ', false, ZnodeJson::error_handler_t::replace); }

std::string StringMember(const ZnodeJson& object, const char* name) {
  const auto member = object.find(name);
  return member != object.end() && member->is_string() ? member->get<std::string>() : "";
}

bool IsReportedPartition(const ZnodeJson& item) {
  if (!item.is_array() || item.size() < 4) return false;
  for (size_t i = 0; i < 4; ++i) {
    if (!item[i].is_number_integer()) return false;
  }
  return item[0].get<int64_t>() >= 0 && item[0].get<int64_t>() < kMaxReportedPartition;
}

std::vector<client::Operation> CreateIfMissing(std::initializer_list<const char*> paths) {
  client::CreateOptions keep;
  keep.on_existing = client::OnExisting::kKeep;
  std::vector<client::Operation> operations;
  for (const char* path : paths) operations.push_back(client::Operation::Create(path, "", keep));
  return operations;
}

// A log with a later last epoch, or a longer one of the same epoch, has every acknowledged record of the other.
std::pair<int32_t, int64_t> Recency(const QuarantinedReplica& replica) {
  return {replica.last_epoch, replica.end_offset};
}

// Without a leader: the controller elects one of the in-sync replicas, by its log directory id.
std::string AdoptedState(const std::vector<QuarantinedReplica>& replicas) {
  std::pair<int32_t, int64_t> best = Recency(replicas.front());
  for (const QuarantinedReplica& replica : replicas) best = std::max(best, Recency(replica));
  ZnodeJson state = {
      {"version", 1}, {"leader", -1}, {"leader_epoch", best.first + kAdoptionEpochGap}, {"controller_epoch", 0}};
  // Any other broker keeps its log in quarantine (K12).
  state["recovery_epoch"] = best.first + kAdoptionEpochGap;
  for (const QuarantinedReplica& replica : replicas) {
    state["recovered"].push_back(replica.broker);
    if (Recency(replica) != best) continue;
    state["isr"].push_back(replica.broker);
    state["registrations"][absl::StrCat(replica.broker)] = {{"czxid", 0}, {"log_dir_id", replica.log_dir_id}};
  }
  return ZnodeText(state);
}

std::string ConfigWithoutRetention(const std::string& config) {
  const ZnodeJson old = ParseZnode(config);
  const auto found = old.find("config");
  ZnodeJson values = found != old.end() && found->is_object() ? *found : ZnodeJson::object();
  if (!values.contains("cleanup.policy")) values["cleanup.policy"] = "delete";  // the brokers' default may be compact
  values["retention.ms"] = "-1";
  values["retention.bytes"] = "-1";
  return ZnodeText({{"version", 1}, {"config", std::move(values)}});
}

}  // namespace

std::vector<int32_t> QuarantinedTopic::Brokers() const {
  std::set<int32_t> brokers;
  for (const auto& [index, replicas] : partitions) {
    for (const QuarantinedReplica& replica : replicas) brokers.insert(replica.broker);
  }
  return {brokers.begin(), brokers.end()};
}

int64_t QuarantinedTopic::Bytes() const {
  int64_t bytes = 0;
  for (const auto& [index, replicas] : partitions) {
    for (const QuarantinedReplica& replica : replicas) bytes += replica.bytes;
  }
  return bytes;
}

int64_t QuarantinedTopic::MissingPartitions() const {
  return partitions.rbegin()->first + 1 - static_cast<int64_t>(partitions.size());
}

std::string QuarantinedTopic::UnreadableReplica() const {
  for (const auto& [index, replicas] : partitions) {
    for (const QuarantinedReplica& replica : replicas) {
      if (replica.end_offset < 0) return absl::StrCat("partition ", index, " on broker ", replica.broker);
    }
  }
  return "";
}

bool AddQuarantineReport(int32_t broker, const std::string& report, QuarantinedTopic* topic) {
  const ZnodeJson json = ParseZnode(report);
  const std::string name = StringMember(json, "topic");
  const auto partitions = json.find("partitions");
  if (name.empty() || partitions == json.end() || !partitions->is_array() || partitions->empty() ||
      !std::all_of(partitions->begin(), partitions->end(), IsReportedPartition)) {
    return false;
  }
  topic->name = name;
  for (const ZnodeJson& item : *partitions) {
    topic->partitions[item[0].get<int32_t>()].push_back({broker, StringMember(json, "log_dir_id"),
                                                         item[1].get<int32_t>(), item[2].get<int64_t>(),
                                                         item[3].get<int64_t>()});
  }
  return true;
}

std::string AdoptionPlaceholder(const QuarantinedTopic& topic) { return ZnodeText({{"adopting", topic.id}}); }

std::vector<std::vector<client::Operation>> AdoptionOf(const QuarantinedTopic& topic, const std::string& config,
                                                       bool resume) {
  const std::string path = absl::StrCat("/brokers/topics/", topic.name);
  ZnodeJson assignment = {{"version", 3},
                          {"topic_id", topic.id},
                          {"adding_replicas", ZnodeJson::object()},
                          {"removing_replicas", ZnodeJson::object()}};
  std::vector<std::vector<client::Operation>> multis;
  multis.push_back(CreateIfMissing({"/brokers", "/brokers/topics", "/config", "/config/topics"}));
  // Version 0 is the placeholder: a second adoption at the same time cannot overwrite states that are in use.
  multis.back().push_back(resume ? client::Operation::Check(path, 0)
                                 : client::Operation::Create(path, AdoptionPlaceholder(topic)));
  multis.back().push_back(client::Operation::Put(path + "/partitions", ""));
  for (int32_t index = 0; index <= topic.partitions.rbegin()->first; ++index) {
    // A partition that nobody reports shares the brokers of the next one, and the controller starts it empty.
    const auto& [reported, replicas] = *topic.partitions.lower_bound(index);
    ZnodeJson& brokers = assignment["partitions"][absl::StrCat(index)];
    // Rotated, so that the preferred leaders are spread.
    for (size_t i = 0; i < replicas.size(); ++i)
      brokers.push_back(replicas[(static_cast<size_t>(index) + i) % replicas.size()].broker);
    if (reported != index) continue;
    if (multis.back().size() >= kAdoptionMultiOps) multis.emplace_back().push_back(client::Operation::Check(path, 0));
    const std::string partition = absl::StrCat(path, "/partitions/", index);
    multis.back().push_back(client::Operation::Put(partition, ""));
    multis.back().push_back(client::Operation::Put(partition + "/state", AdoptedState(replicas)));
  }
  if (multis.size() > 1) multis.emplace_back();  // the assignment of a large topic needs the room
  multis.back().push_back(
      client::Operation::Put(absl::StrCat("/config/topics/", topic.name), ConfigWithoutRetention(config)));
  multis.back().push_back(client::Operation::Set(path, ZnodeText(assignment), 0));
  return multis;
}

std::vector<client::Operation> PurgeOf(const QuarantinedTopic& topic, int64_t now_ms) {
  std::vector<client::Operation> operations = CreateIfMissing({"/synod/deleted_topics"});
  operations.push_back(
      client::Operation::Put(absl::StrCat("/synod/deleted_topics/", topic.id),
                             ZnodeText({{"version", 1}, {"topic", topic.name}, {"deleted_ms", now_ms}})));
  return operations;
}

std::string RegisteredTopicId(const std::string& assignment) {
  return StringMember(ParseZnode(assignment), "topic_id");
}

}  // namespace synod::cli
