#include "broker/cluster/znode_codec.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/compact_state.h"
#include "broker/cluster/znode_json.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {
namespace {

// What a state reserves for its last members: enough for any two offsets, or for two of 13 digits and a handover.
constexpr size_t kStartBytes = 88;

// {"0":[1,2]}: the brokers of each partition that has some; `member` is adding_replicas or removing_replicas.
absl::Status ReadMoves(const Parsed& topic, const char* member, std::vector<BrokerId> PartitionInfo::*field,
                       std::vector<PartitionInfo>* partitions) {
  const Parsed* moves = Member(topic, member);
  if (moves == nullptr) return absl::OkStatus();
  for (auto move = moves->begin(); move != moves->end(); ++move) {
    int64_t index = -1;
    if (!moves->is_object() || !ParseDecimal(move.key(), &index) || index < 0 ||
        index >= static_cast<int64_t>(partitions->size())) {
      return Wrong(absl::StrCat("\"", member, "\" lists a partition that the topic does not have"));
    }
    std::vector<BrokerId>& brokers = (*partitions)[index].*field;
    if (!brokers.empty()) return Wrong(absl::StrCat("\"", member, "\" lists a partition twice"));
    SYNOD_RETURN_IF_ERROR(ReadIdList(move.value(), &brokers));
  }
  return absl::OkStatus();
}

// A topic works without them, so an invalid entry is ignored.
std::map<int32_t, LeaderEpoch> ReadEpochs(const Parsed& json, const char* name) {
  std::map<int32_t, LeaderEpoch> epochs;
  const Parsed* const list = Member(json, name);
  if (list == nullptr || !list->is_array()) return epochs;
  for (const Parsed& pair : *list) {
    int32_t partition = 0, epoch = 0;
    if (pair.is_array() && pair.size() == 2 && ToInt32(pair[0], &partition) && ToInt32(pair[1], &epoch))
      epochs[partition] = LeaderEpoch(epoch);
  }
  return epochs;
}

absl::StatusOr<TopicInfo> ReadAssignment(const Parsed& json, const TopicId& id) {
  TopicInfo topic;
  topic.id = id;
  topic.first_epochs = ReadEpochs(json, "first_epochs");
  topic.unassigned_epochs = ReadEpochs(json, "unassigned_epochs");
  const Parsed* partitions = Member(json, "partitions");
  if (partitions == nullptr || !partitions->is_object() || partitions->empty())
    return Wrong("\"partitions\" is missing or invalid");
  topic.partitions.resize(partitions->size());
  for (auto partition = partitions->begin(); partition != partitions->end(); ++partition) {
    int64_t index = -1;
    if (!ParseDecimal(partition.key(), &index) || index < 0 || index >= static_cast<int64_t>(partitions->size()) ||
        !topic.partitions[index].replicas.empty()) {
      return Wrong("partitions are not numbered from 0");
    }
    SYNOD_RETURN_IF_ERROR(ReadIdList(partition.value(), &topic.partitions[index].replicas));
    if (topic.partitions[index].replicas.empty()) return Wrong("a partition has no replicas");
  }
  SYNOD_RETURN_IF_ERROR(ReadMoves(json, "adding_replicas", &PartitionInfo::adding, &topic.partitions));
  SYNOD_RETURN_IF_ERROR(ReadMoves(json, "removing_replicas", &PartitionInfo::removing, &topic.partitions));
  return topic;
}

Json PartitionList(const std::set<TopicPartition>& partitions) {
  Json list = Json::array();
  for (const TopicPartition& p : partitions) list.push_back({{"topic", p.topic}, {"partition", p.partition}});
  return list;
}

absl::Status ReadPartitionList(const Parsed& object, const char* name, std::set<TopicPartition>* out) {
  const Parsed* list = Member(object, name);
  if (list == nullptr) return absl::OkStatus();
  if (!list->is_array()) return Wrong(absl::StrCat("\"", name, "\" is not an array"));
  for (const Parsed& item : *list) {
    if (!item.is_object()) return Wrong(absl::StrCat("\"", name, "\" has an entry that is not an object"));
    TopicPartition partition;
    SYNOD_RETURN_IF_ERROR(ReadText(item, "topic", &partition.topic));
    SYNOD_RETURN_IF_ERROR(ReadNumber(item, "partition", &partition.partition));
    out->insert(std::move(partition));
  }
  return absl::OkStatus();
}

absl::Status ReadRegistration(const Parsed& object, Registration* out) {
  if (!object.is_object()) return Wrong("a registration is not an object");
  SYNOD_RETURN_IF_ERROR(ReadNumber(object, "czxid", &out->czxid));
  return ReadText(object, "log_dir_id", &out->log_dir_id);
}

absl::Status ReadEligibleReplicas(const Parsed& json, PartitionState* state) {
  const Parsed* eligible = Member(json, "eligible");
  if (eligible == nullptr || eligible->empty()) return absl::OkStatus();
  if (!eligible->is_object()) return Wrong("\"eligible\" is not an object");
  for (auto item = eligible->begin(); item != eligible->end(); ++item) {
    int64_t broker = -1;
    if (!ParseDecimal(item.key(), &broker) || broker != static_cast<int32_t>(broker) || !item->is_string())
      return Wrong("\"eligible\" does not map broker ids to log directory ids");
    state->eligible[BrokerId(static_cast<int32_t>(broker))] = item->get<std::string>();
  }
  return ReadNumber(json, "eligible_offset", &state->eligible_offset);
}

// A log can be adopted without it, so an invalid one is ignored.
StoredStart ReadStoredStart(const Parsed& json) {
  int32_t epoch = 0;
  AgreedStart start;
  const bool valid = json.is_array() && json.size() == 3 && ToInt32(json[0], &epoch) &&
                     ToInteger(json[1], &start.offset) && ToInteger(json[2], &start.deleted) && epoch >= 0 &&
                     0 <= start.deleted && start.deleted <= start.offset;
  return valid ? StoredStart{LeaderEpoch(epoch), start} : StoredStart();
}

absl::Status ReadAgreedStart(const Parsed& json, PartitionState* state) {
  if (Member(json, "start_offset") == nullptr) return absl::OkStatus();
  AgreedStart& start = state->start.emplace();
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "start_offset", &start.offset));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "deleted_offset", &start.deleted));
  if (start.deleted < 0 || start.deleted > start.offset)
    return Wrong("\"deleted_offset\" is not between 0 and \"start_offset\"");
  const Parsed* const handover = Member(json, "handover");
  if (handover == nullptr) return absl::OkStatus();
  int32_t successor = 0;
  if (!handover->is_array() || handover->size() < 2 || !ToInt32((*handover)[0], &successor) || successor < 0)
    return Wrong("\"handover\" is not [broker, ready]");
  state->successor = BrokerId(successor);
  state->successor_is_ready = (*handover)[1] == 1;
  return absl::OkStatus();
}

}  // namespace

std::string EncodeClusterId(const std::string& id) { return Text({{"version", "1"}, {"id", id}}); }

absl::StatusOr<std::string> DecodeClusterId(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  std::string id;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "id", &id));
  return id;
}

std::string EncodeTopic(const TopicInfo& topic) {
  Json partitions = Json::object();
  Json adding = Json::object();
  Json removing = Json::object();
  // push_back, not [], which looks for the key in all that there are.
  const auto add = [](Json* to, size_t index, const std::vector<BrokerId>& brokers) {
    to->get_ref<Json::object_t&>().emplace_back(absl::StrCat(index), IdList(brokers));
  };
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const PartitionInfo& partition = topic.partitions[i];
    add(&partitions, i, partition.replicas);
    if (!partition.adding.empty()) add(&adding, i, partition.adding);
    if (!partition.removing.empty()) add(&removing, i, partition.removing);
  }
  Json json = {{"version", 3},
               {"topic_id", topic.id.ToString()},
               {"partitions", std::move(partitions)},
               {"adding_replicas", std::move(adding)},
               {"removing_replicas", std::move(removing)}};
  for (const auto& [partition, epoch] : topic.first_epochs)
    json["first_epochs"].push_back(Json::array({partition, epoch.value()}));
  for (const auto& [partition, epoch] : topic.unassigned_epochs)
    json["unassigned_epochs"].push_back(Json::array({partition, epoch.value()}));
  return Text(json);
}

absl::StatusOr<TopicInfo> DecodeTopic(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  std::string text;
  TopicId id;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "topic_id", &text));
  if (!TopicId::Parse(text, &id)) return Wrong("\"topic_id\" is not a valid topic id");
  return ReadAssignment(json, id);
}

absl::StatusOr<TopicInfo> DecodeAssignment(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  return ReadAssignment(json, TopicId());
}

std::string ReplaceAssignment(std::string_view data, const TopicInfo& topic) {
  Parsed json = ParseObject(data).value_or(Parsed::object());
  Parsed encoded = *ParseObject(EncodeTopic(topic));
  for (const char* name : {"partitions", "adding_replicas", "removing_replicas", "unassigned_epochs"}) {
    if (encoded.contains(name)) json[name] = std::move(encoded[name]);
  }
  return json.dump(-1, ' ', false, Parsed::error_handler_t::replace);
}

// Written without a JSON tree, as ParseCompactState reads it: a controller encodes thousands at once.
std::string EncodePartitionState(const PartitionState& state) {
  std::string text = absl::StrCat(R"({"version":1,"leader":)", state.leader.value(), R"(,"leader_epoch":)",
                                  state.leader_epoch.value(), R"(,"controller_epoch":)", state.controller_epoch,
                                  R"(,"isr":)", ToString(state.isr), R"(,"registrations":{)");
  const char* separator = "";
  for (const auto& [broker, registration] : state.registrations) {
    const std::string& id = registration.log_dir_id;
    absl::StrAppend(&text, std::exchange(separator, ","), "\"", broker.value(), R"(":{"czxid":)", registration.czxid,
                    R"(,"log_dir_id":)", NeedsNoEscapes(id) ? absl::StrCat("\"", id, "\"") : Text(id), "}");
  }
  text += '}';
  if (state.unused) text += R"(,"unused":true)";
  if (state.unclean_epoch != kNoEpoch) absl::StrAppend(&text, R"(,"unclean_epoch":)", state.unclean_epoch.value());
  if (state.history != 0) absl::StrAppend(&text, R"(,"history":)", state.history);
  if (state.alone_at.offset > 0) {
    absl::StrAppend(&text, R"(,"alone_epoch":)", state.alone_at.epoch.value(), R"(,"alone_offset":)",
                    state.alone_at.offset);
  }
  if (state.unclean_accepted) text += R"(,"unclean_accepted":true)";
  if (!state.eligible.empty()) {
    Json eligible = Json::object();
    for (const auto& [broker, log_dir_id] : state.eligible) eligible[absl::StrCat(broker.value())] = log_dir_id;
    absl::StrAppend(&text, R"(,"eligible":)", Text(eligible), R"(,"eligible_offset":)", state.eligible_offset);
  }
  if (state.recovered.epoch != kNoEpoch) {
    absl::StrAppend(&text, R"(,"recovery_epoch":)", state.recovered.epoch.value(), R"(,"recovered":)",
                    ToString(state.recovered.brokers));
  }
  if (!state.start.has_value()) return text + '}';
  // Trailing spaces keep the size constant, because an ensemble at its memory limit refuses only writes that add data.
  const size_t size = text.size() + kStartBytes;
  absl::StrAppend(&text, R"(,"start_offset":)", state.start->offset, R"(,"deleted_offset":)", state.start->deleted);
  if (state.successor != kNoBroker)
    absl::StrAppend(&text, R"(,"handover":[)", state.successor.value(), state.successor_is_ready ? ",1]" : ",0]");
  text += '}';
  text.resize(std::max(size, text.size()), ' ');
  return text;
}

absl::StatusOr<PartitionState> DecodePartitionState(std::string_view data, int32_t version) {
  if (std::optional<PartitionState> compact = ParseCompactState(data)) {
    compact->version = version;
    return *std::move(compact);
  }
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  PartitionState state;
  state.version = version;
  int32_t epoch = 0;
  SYNOD_RETURN_IF_ERROR(ReadBrokerId(json, "leader", &state.leader));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "leader_epoch", &epoch));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "controller_epoch", &state.controller_epoch));
  state.leader_epoch = LeaderEpoch(epoch);
  const Parsed* isr = Member(json, "isr");
  if (isr == nullptr) return Wrong("\"isr\" is missing");
  SYNOD_RETURN_IF_ERROR(ReadIdList(*isr, &state.isr));
  if (state.isr.empty()) return Wrong("\"isr\" is empty");
  const Parsed* const unused = Member(json, "unused");
  state.unused = unused != nullptr && *unused == true;
  if (Member(json, "unclean_epoch") != nullptr) {
    SYNOD_RETURN_IF_ERROR(ReadNumber(json, "unclean_epoch", &epoch));
    state.unclean_epoch = LeaderEpoch(epoch);
  }
  if (Member(json, "history") != nullptr) SYNOD_RETURN_IF_ERROR(ReadNumber(json, "history", &state.history));
  if (Member(json, "alone_offset") != nullptr) {
    SYNOD_RETURN_IF_ERROR(ReadNumber(json, "alone_offset", &state.alone_at.offset));
    SYNOD_RETURN_IF_ERROR(ReadNumber(json, "alone_epoch", &epoch));
    state.alone_at.epoch = LeaderEpoch(epoch);
  }
  const Parsed* accepted = Member(json, "unclean_accepted");
  state.unclean_accepted = accepted != nullptr && *accepted == true;
  SYNOD_RETURN_IF_ERROR(ReadEligibleReplicas(json, &state));
  SYNOD_RETURN_IF_ERROR(ReadAgreedStart(json, &state));
  if (const Parsed* recovered = Member(json, "recovered")) {
    SYNOD_RETURN_IF_ERROR(ReadIdList(*recovered, &state.recovered.brokers));
    SYNOD_RETURN_IF_ERROR(ReadNumber(json, "recovery_epoch", &epoch));
    state.recovered.epoch = LeaderEpoch(epoch);
  }
  // Missing in what others wrote: then no broker is known to be the one that was in sync.
  const Parsed* registrations = Member(json, "registrations");
  if (registrations == nullptr) return state;
  if (!registrations->is_object()) return Wrong("\"registrations\" is not an object");
  for (auto item = registrations->begin(); item != registrations->end(); ++item) {
    int64_t broker = -1;
    if (!ParseDecimal(item.key(), &broker) || broker != static_cast<int32_t>(broker)) {
      return Wrong("\"registrations\" has a key that is not a broker id");
    }
    SYNOD_RETURN_IF_ERROR(ReadRegistration(item.value(), &state.registrations[BrokerId(static_cast<int32_t>(broker))]));
  }
  return state;
}

std::string EncodeController(BrokerId broker, int64_t timestamp_ms) {
  return Text({{"version", 2},
               {"brokerid", broker.value()},
               {"timestamp", absl::StrCat(timestamp_ms)},
               {"kraftControllerEpoch", -1}});
}

absl::StatusOr<BrokerId> DecodeController(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  BrokerId broker;
  SYNOD_RETURN_IF_ERROR(ReadBrokerId(json, "brokerid", &broker));
  return broker;
}

std::string EncodeNumber(int64_t number) { return absl::StrCat(number); }

absl::StatusOr<int64_t> DecodeNumber(std::string_view data) {
  int64_t number = 0;
  if (!ParseDecimal(data, &number)) return Wrong("the data is not a decimal number");
  return number;
}

std::string EncodeGroupSlot(const GroupSlot& slot) {
  return Text({{"version", 1},
               {"broker", slot.broker.value()},
               {"epoch", slot.epoch},
               {"czxid", slot.registration.czxid},
               {"log_dir_id", slot.registration.log_dir_id}});
}

absl::StatusOr<GroupSlot> DecodeGroupSlot(std::string_view data, int32_t version) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  GroupSlot slot;
  slot.version = version;
  SYNOD_RETURN_IF_ERROR(ReadBrokerId(json, "broker", &slot.broker));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "epoch", &slot.epoch));
  SYNOD_RETURN_IF_ERROR(ReadRegistration(json, &slot.registration));
  return slot;
}

std::string EncodeQuarantineReport(const QuarantineReport& report) {
  Json partitions = Json::array();
  for (const auto& [index, log] : report.partitions) {
    partitions.push_back(Json::array({index, log.last_epoch.value(), log.end_offset, log.bytes}));
    if (const StoredStart& stored = log.stored_start; stored.epoch != kNoEpoch)
      partitions.back().push_back(Json::array({stored.epoch.value(), stored.start.offset, stored.start.deleted}));
  }
  return Text({{"version", 1},
               {"topic", report.topic},
               {"log_dir_id", report.log_dir_id},
               {"partitions", std::move(partitions)}});
}

absl::StatusOr<QuarantineReport> DecodeQuarantineReport(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  QuarantineReport report;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "topic", &report.topic));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "log_dir_id", &report.log_dir_id));
  const Parsed* partitions = Member(json, "partitions");
  if (partitions == nullptr || !partitions->is_array()) return Wrong("\"partitions\" is missing or invalid");
  for (const Parsed& item : *partitions) {
    int32_t index = 0;
    int32_t epoch = 0;
    QuarantineReport::Log log;
    if (!item.is_array() || item.size() < 4 || !ToInt32(item[0], &index) || !ToInt32(item[1], &epoch) ||
        !ToInteger(item[2], &log.end_offset) || !ToInteger(item[3], &log.bytes)) {
      return Wrong("a partition is not [number, leader epoch, end offset, bytes]");
    }
    log.last_epoch = LeaderEpoch(epoch);
    if (item.size() > 4) log.stored_start = ReadStoredStart(item[4]);
    report.partitions[index] = log;
  }
  return report;
}

std::string EncodeConfig(const std::map<std::string, std::string>& config) {
  Json values = Json::object();
  for (const auto& [name, value] : config) values[name] = value;
  return Text({{"version", 1}, {"config", std::move(values)}});
}

absl::StatusOr<std::map<std::string, std::string>> DecodeConfig(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  const Parsed* values = Member(json, "config");
  if (values == nullptr || !values->is_object()) return Wrong("\"config\" is missing or not an object");
  std::map<std::string, std::string> config;
  for (auto item = values->begin(); item != values->end(); ++item) {
    const std::string* text = item.value().get_ptr<const std::string*>();
    if (text == nullptr) return Wrong(absl::StrCat("the value of \"", item.key(), "\" is not a string"));
    config[item.key()] = *text;
  }
  return config;
}

std::map<std::string, std::string> SalvageConfig(std::string_view data) {
  const Parsed json = ParseObject(data).value_or(Parsed::object());
  const Parsed* values = Member(json, "config");
  std::map<std::string, std::string> config;
  if (values == nullptr || !values->is_object()) return config;
  for (auto item = values->begin(); item != values->end(); ++item)
    config[item.key()] = item->is_string() ? item->get<std::string>() : "";
  return config;
}

std::string EncodeElections(const ClusterImage::Elections& elections) {
  Json json = {{"version", 1}, {"partitions", PartitionList(elections.preferred)}};
  if (!elections.unclean.empty()) json["unclean"] = PartitionList(elections.unclean);
  return Text(json);
}

absl::StatusOr<ClusterImage::Elections> DecodeElections(std::string_view data, int32_t version) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  ClusterImage::Elections elections;
  elections.version = version;
  SYNOD_RETURN_IF_ERROR(ReadPartitionList(json, "partitions", &elections.preferred));
  SYNOD_RETURN_IF_ERROR(ReadPartitionList(json, "unclean", &elections.unclean));
  return elections;
}

std::string EncodeProducerIdBlock(const ProducerIdBlock& block) {
  return Text({{"version", 1},
               {"broker", block.broker.value()},
               {"block_start", absl::StrCat(block.first)},
               {"block_end", absl::StrCat(block.last)}});
}

absl::StatusOr<ProducerIdBlock> DecodeProducerIdBlock(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  ProducerIdBlock block;
  std::string first;
  std::string last;
  SYNOD_RETURN_IF_ERROR(ReadBrokerId(json, "broker", &block.broker));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "block_start", &first));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "block_end", &last));
  if (!ParseDecimal(first, &block.first) || !ParseDecimal(last, &block.last))
    return Wrong("the bounds of the producer id block are not decimal numbers");
  return block;
}

}  // namespace synod::broker::cluster
