#include "broker/tools/cli/placement/reassignment_store.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/controller/election.h"
#include "broker/tools/cli/broker_access.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

constexpr char kMovesRecordPath[] = "/synod/reassignment";
constexpr char kMovesLockPath[] = "/synod/reassignment_lock";
constexpr size_t kStatesPerRead = 500;
constexpr size_t kConfigsPerRead = 20;

absl::Status EnsembleFailure(const client::Error& error, const std::string& path) {
  if (error.code == client::ErrorCode::kSessionExpired)
    return absl::FailedPreconditionError("the session with the ensemble expired");
  const bool transient = static_cast<int>(error.code) >= 100 && error.code != client::ErrorCode::kMalformed;
  return {transient ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition, ErrorText(error, path)};
}

absl::Status UnreadableZnode(const std::string& path) {
  return absl::FailedPreconditionError(absl::StrCat(path, " has an unknown format; repair or delete that znode"));
}

// Null if `json` is not an object or lacks the member.
const JsonValue& ZnodeMember(const JsonValue& json, const char* name) {
  static const auto* const kNull = new JsonValue();
  const auto found = json.find(name);
  return found == json.end() ? *kNull : *found;
}

int32_t ZnodeNumber(const JsonValue& json) { return json.is_number_integer() ? json.get<int32_t>() : -1; }
std::string ZnodeString(const JsonValue& json) { return json.is_string() ? json.get<std::string>() : ""; }

bool AddTopicLayout(const client::ListEntry& entry, ClusterLayout* layout) {
  const auto topic = cluster::DecodeAssignment(entry.data.value_or(""));
  if (!topic.ok()) return false;
  std::map<TopicPartition, PartitionReplicas> partitions;
  int32_t index = 0;
  for (const cluster::PartitionInfo& stored : topic->partitions) {
    const PartitionReplicas partition = {Numbers(stored.replicas), Numbers(stored.adding), Numbers(stored.removing)};
    if (partition.Target().empty() || partition.Original().empty()) return false;
    partitions[{entry.name, index++}] = partition;
  }
  layout->partitions.merge(partitions);
  layout->topics[entry.name] = {entry.data.value_or(""), entry.stat->mzxid};
  return true;
}

cluster::PartitionInfo StoredReplicas(const PartitionReplicas& partition) {
  const auto ids = [](const std::vector<int32_t>& list) {
    return std::vector<broker::BrokerId>(list.begin(), list.end());
  };
  return {ids(partition.replicas), ids(partition.adding), ids(partition.removing), std::nullopt};
}

// `mzxid` 0: it is still missing.
client::Compare ZnodeUnchanged(const std::string& path, int64_t mzxid) {
  if (mzxid == 0) return client::Compare::Missing(path);
  return client::Compare::Number(path, client::Compare::Target::kMzxid, client::Compare::Relation::kEqual, mzxid);
}

int64_t MzxidOf(const client::ReadResult& znode) { return znode.stat.has_value() ? znode.stat->mzxid : 0; }

client::Operation EnsureZnode(const std::string& path) {
  client::CreateOptions options;
  options.on_existing = client::OnExisting::kKeep;
  return client::Operation::Create(path, "", options);
}

struct MovesRecord {
  std::set<TopicPartition> partitions;
  std::map<std::string, ThrottleEdits> edits;  // by the path of the config znode
};

absl::StatusOr<MovesRecord> ParseMovesRecord(const client::ReadResult& znode) {
  MovesRecord record;
  if (!znode.stat.has_value()) return record;
  const JsonValue json = JsonValue::parse(znode.data.value_or(""), nullptr, /*allow_exceptions=*/false);
  if (ZnodeNumber(ZnodeMember(json, "version")) != 1) return UnreadableZnode(kMovesRecordPath);
  for (const JsonValue& move : ZnodeMember(json, "partitions"))
    record.partitions.insert({ZnodeString(ZnodeMember(move, "topic")), ZnodeNumber(ZnodeMember(move, "partition"))});
  for (const JsonValue& throttle : ZnodeMember(json, "throttles")) {
    const std::string path = ZnodeString(ZnodeMember(throttle, "path"));
    if (!path.starts_with("/config/")) return UnreadableZnode(kMovesRecordPath);
    ThrottleEdit& edit = record.edits[path][ZnodeString(ZnodeMember(throttle, "key"))];
    edit.written = ZnodeString(ZnodeMember(throttle, "written"));
    if (const JsonValue& before = ZnodeMember(throttle, "before"); before.is_string())
      edit.before = ZnodeString(before);
  }
  return record;
}

std::string MovesRecordText(const MovesRecord& record) {
  JsonValue json = {{"version", 1}, {"partitions", JsonValue::array()}, {"throttles", JsonValue::array()}};
  for (const auto& [topic, index] : record.partitions)
    json["partitions"].push_back({{"topic", topic}, {"partition", index}});
  for (const auto& [path, edits] : record.edits) {
    for (const auto& [key, edit] : edits) {
      JsonValue throttle = {{"path", path}, {"key", key}, {"written", edit.written}};
      if (edit.before.has_value()) throttle["before"] = *edit.before;
      json["throttles"].push_back(std::move(throttle));
    }
  }
  return JsonText(json);
}

}  // namespace

PartitionReplicas PartitionReplicas::ReassignedTo(const std::vector<int32_t>& target) const {
  PartitionReplicas next = {target, BrokersWithout(target, Original()), BrokersWithout(Original(), target)};
  next.replicas.insert(next.replicas.end(), next.removing.begin(), next.removing.end());
  return next;
}

std::optional<std::string> DropObstacle(const ClusterLayout& layout, const TopicPartition& name,
                                        const PartitionLeadership& state, const std::vector<int32_t>& target) {
  const PartitionReplicas& replicas = layout.partitions.at(name);
  if (state.mzxid == 0 || state.stored.unused) return std::nullopt;
  cluster::PartitionInfo partition = StoredReplicas(replicas);
  partition.state = state.stored;
  for (const auto& [id, broker] : layout.registrations) {
    if (!broker.disks.offline.empty()) partition.offline.push_back(id);
  }
  const std::vector<int32_t> dropped = BrokersWithout(replicas.adding, target);
  return broker::controller::GapObstacle(partition, layout.registrations,
                                         std::vector<broker::BrokerId>(dropped.begin(), dropped.end()));
}

ReassignmentStore::~ReassignmentStore() {
  // A shell's session outlives the command. If this fails, the lock ends with the session.
  if (locked_) (void)client_->Delete(kMovesLockPath);
}

absl::Status ReassignmentStore::ReadAcl() {
  const client::Result<ClusterAcl> acl = ClusterAcl::Read(*client_);
  if (!acl.ok()) return EnsembleFailure(acl.error(), "/synod");
  acl_ = *acl;
  return absl::OkStatus();
}

absl::Status ReassignmentStore::SetMaintenance(int32_t broker, bool on) {
  SYNOD_RETURN_IF_ERROR(ReadAcl());
  const std::string path = cluster::MaintenancePath(broker::BrokerId(broker));
  if (on) return Commit({}, {EnsureZnode(std::string(cluster::kMaintenancePath)), EnsureZnode(path)}, path);
  const absl::Status status = Commit({client::Compare::Exists(path)}, {client::Operation::Delete(path)}, path);
  return absl::IsAborted(status) ? absl::OkStatus() : status;
}

absl::Status ReassignmentStore::Lock(const std::string& command) {
  SYNOD_RETURN_IF_ERROR(ReadAcl());
  const auto outcome = client_->Multi(acl_.Apply(
      {EnsureZnode("/synod"), client::Operation::Create(kMovesLockPath, command, client::CreateMode::kEphemeral)}));
  const client::Error error = outcome.ok() ? outcome->error : outcome.error();
  locked_ = error.ok();
  if (locked_) return absl::OkStatus();
  if (error.code != client::ErrorCode::kNodeExists) return EnsembleFailure(error, kMovesLockPath);
  const auto holder = client_->Get(kMovesLockPath);
  return absl::AlreadyExistsError(holder.ok() ? holder->data.value_or("") : "another command");
}

absl::StatusOr<std::vector<client::ListEntry>> ReassignmentStore::ReadChildren(const std::string& path) {
  std::vector<client::ListEntry> entries;
  client::ListOptions options;
  options.with_stat = options.with_data = true;
  const auto collect = [&entries](client::Listing& page) {
    std::move(page.entries.begin(), page.entries.end(), std::back_inserter(entries));
    return true;
  };
  const auto listed = client_->ListAll(path, options, collect, client::ReadStrength::kLinearizable);
  if (!listed.ok() && listed.error().code != client::ErrorCode::kNoNode) return EnsembleFailure(listed.error(), path);
  for (const client::ListEntry& entry : entries) {
    if (entry.denied)
      return absl::FailedPreconditionError(
          absl::StrCat("an ACL denies reading ", path, "/", entry.name, "; use --auth"));
  }
  return entries;
}

absl::StatusOr<std::vector<client::ReadResult>> ReassignmentStore::ReadZnodes(const std::vector<std::string>& paths,
                                                                              size_t batch) {
  std::vector<client::ReadResult> znodes;
  while (znodes.size() < paths.size()) {
    std::vector<client::ReadOperation> reads;
    for (size_t i = znodes.size(); i < paths.size() && reads.size() < batch; ++i)
      reads.push_back(client::ReadOperation::Get(paths[i]));
    auto read = client_->MultiRead(std::move(reads), client::ReadStrength::kLinearizable);
    if (!read.ok()) return EnsembleFailure(read.error(), paths[znodes.size()]);
    for (client::ReadResult& znode : (*read).results) {
      if (znode.error == client::ErrorCode::kNoNode) {
        znode.stat.reset();
      } else if (znode.error != client::ErrorCode::kOk) {
        return EnsembleFailure({znode.error, client::Effect::kNotDone, ""}, paths[znodes.size()]);
      }
      znodes.push_back(std::move(znode));
    }
  }
  return znodes;
}

absl::Status ReassignmentStore::Commit(std::vector<client::Compare> compares, std::vector<client::Operation> operations,
                                       const std::string& subject) {
  const auto outcome = client_->Txn(std::move(compares), acl_.Apply(std::move(operations)));
  const client::Error error = outcome.ok() ? outcome->error : outcome.error();
  if (!error.ok()) return EnsembleFailure(error, subject);
  return outcome->succeeded ? absl::OkStatus() : absl::AbortedError(subject + " is being changed concurrently");
}

absl::StatusOr<ClusterLayout> ReassignmentStore::ReadLayout() {
  ClusterLayout layout;
  SYNOD_ASSIGN_OR_RETURN(const auto brokers, ReadChildren(std::string(cluster::kBrokerIdsPath)));
  for (const client::ListEntry& broker : brokers) {
    int32_t id = 0;
    const auto location = cluster::DecodeBrokerLocation(broker.data.value_or(""));
    if (!absl::SimpleAtoi(broker.name, &id) || !location.ok()) continue;
    layout.racks[id] = location->rack;
    layout.addresses[id] = ClientAddress(broker.data.value_or(""), listener_).value_or("");
    const auto info = cluster::DecodeBroker(broker.data.value_or(""), broker::BrokerId(id), broker.stat->czxid);
    if (!info.ok()) continue;
    layout.registrations[info->id] = *info;
    for (const auto& [path, state] : info->disks.directories) {
      layout.reluctant.insert(id);
      if (state == "slow") layout.slow_directories[id].insert(path);
    }
  }
  SYNOD_ASSIGN_OR_RETURN(const auto marks, ReadChildren(std::string(cluster::kMaintenancePath)));
  for (const client::ListEntry& mark : marks) {
    if (int32_t id = 0; absl::SimpleAtoi(mark.name, &id)) layout.reluctant.insert(id);
  }
  // Before the topics: a recovery that ends in between has then written its replica lists.
  SYNOD_ASSIGN_OR_RETURN(const auto recoveries, ReadChildren(std::string(cluster::kRecoveryStatusesPath)));
  for (const client::ListEntry& topic : recoveries) layout.recovering_topics.insert(topic.name);
  SYNOD_ASSIGN_OR_RETURN(const auto topics, ReadChildren(std::string(cluster::kTopicsPath)));
  for (const client::ListEntry& topic : topics) {
    if (!AddTopicLayout(topic, &layout)) layout.unreadable_topics.insert(topic.name);
  }
  return layout;
}

absl::StatusOr<Leaderships> ReassignmentStore::ReadLeaderships(const std::set<TopicPartition>& partitions) {
  std::vector<std::string> paths;
  std::transform(partitions.begin(), partitions.end(), std::back_inserter(paths), cluster::PartitionStatePath);
  SYNOD_ASSIGN_OR_RETURN(const auto znodes, ReadZnodes(paths, kStatesPerRead));
  Leaderships states;
  auto znode = znodes.begin();
  for (const TopicPartition& partition : partitions) {
    const auto state = cluster::DecodePartitionState(znode->data.value_or(""), 0).value_or(cluster::PartitionState());
    states[partition] = {state.leader.value(), Numbers(state.isr), MzxidOf(*znode), state};
    ++znode;
  }
  return states;
}

absl::StatusOr<BrokerRoles> ReassignmentStore::ReadRoles(int32_t broker) {
  const broker::BrokerId id(broker);
  const std::vector<std::string> paths = {cluster::KnownBrokerPath(id), std::string(cluster::kControllerPath)};
  SYNOD_ASSIGN_OR_RETURN(const auto znodes, ReadZnodes(paths, kConfigsPerRead));
  SYNOD_ASSIGN_OR_RETURN(const auto slots, ReadChildren(std::string(cluster::kGroupSlotsPath)));
  SYNOD_ASSIGN_OR_RETURN(const auto reports,
                         ReadChildren(absl::StrCat(std::string(cluster::kQuarantinePath), "/", broker)));
  const auto controller = cluster::DecodeController(znodes[1].data.value_or(""));
  std::vector<std::string> tombstone_paths;
  tombstone_paths.reserve(reports.size());
  for (const client::ListEntry& report : reports)
    tombstone_paths.push_back(absl::StrCat(std::string(cluster::kTombstonesPath), "/", report.name));
  SYNOD_ASSIGN_OR_RETURN(const auto tombstones, ReadZnodes(tombstone_paths, kConfigsPerRead));
  BrokerRoles roles = {znodes[0].stat.has_value(), controller.ok() && *controller == id, 0, 0};
  for (const auto& tombstone : tombstones) roles.quarantined_topics += tombstone.stat.has_value() ? 0 : 1;
  for (const client::ListEntry& entry : slots) {
    const auto slot = cluster::DecodeGroupSlot(entry.data.value_or(""), 0);
    if (slot.ok() && slot->broker == id) ++roles.group_slots;
  }
  return roles;
}

absl::StatusOr<std::set<TopicPartition>> ReassignmentStore::ReadOwnedPartitions() {
  SYNOD_ASSIGN_OR_RETURN(const auto znodes, ReadZnodes({kMovesRecordPath}, 1));
  SYNOD_ASSIGN_OR_RETURN(MovesRecord record, ParseMovesRecord(znodes[0]));
  return std::move(record.partitions);
}

absl::Status ReassignmentStore::SetOwnedMoves(const OwnedMoves& moves) {
  const std::vector<std::string> fixed_paths = {kMovesRecordPath, cluster::BrokerConfigPath("<default>")};
  SYNOD_ASSIGN_OR_RETURN(const auto fixed, ReadZnodes(fixed_paths, kConfigsPerRead));
  SYNOD_ASSIGN_OR_RETURN(MovesRecord before, ParseMovesRecord(fixed[0]));
  if (!fixed[0].stat.has_value() && moves.partitions.empty()) return absl::OkStatus();
  const DynamicConfig defaults = cluster::SalvageConfig(fixed[1].data.value_or(""));

  std::vector<client::Compare> compares = {ZnodeUnchanged(kMovesRecordPath, MzxidOf(fixed[0]))};
  std::map<std::string, const ThrottledReplicaLists*> wanted;  // null for a broker
  for (const int32_t id : moves.brokers) wanted[cluster::BrokerConfigPath(absl::StrCat(id))] = nullptr;
  for (const auto& [topic, lists] : moves.topics) {
    wanted[cluster::TopicConfigPath(topic)] = &lists;
    compares.push_back(client::Compare::Exists(cluster::TopicPath(topic)));  // a deleted topic must leave no config
  }
  for (const auto& entry : wanted) before.edits.try_emplace(entry.first);
  std::vector<std::string> paths;
  paths.reserve(before.edits.size());
  for (const auto& entry : before.edits) paths.push_back(entry.first);
  SYNOD_ASSIGN_OR_RETURN(const auto znodes, ReadZnodes(paths, kConfigsPerRead));

  MovesRecord after = {moves.partitions, {}};
  std::vector<client::Operation> operations;
  for (size_t i = 0; i < paths.size(); ++i) {
    const std::string& path = paths[i];
    const DynamicConfig present = cluster::SalvageConfig(znodes[i].data.value_or(""));
    DynamicConfig config = present;
    UndoThrottles(before.edits[path], &config);
    if (const auto want = wanted.find(path); want != wanted.end()) {
      after.edits[path] = want->second == nullptr ? ThrottleBroker(moves.rate, defaults, &config)
                                                  : ThrottleReplicas(*want->second, &config);
    }
    compares.push_back(ZnodeUnchanged(path, MzxidOf(znodes[i])));
    if (config == present) continue;
    if (!znodes[i].stat.has_value()) {
      operations.push_back(EnsureZnode("/config"));
      operations.push_back(EnsureZnode(path.substr(0, path.rfind('/'))));
    }
    operations.push_back(client::Operation::Put(path, cluster::EncodeConfig(config)));
  }
  operations.push_back(moves.partitions.empty() ? client::Operation::Delete(kMovesRecordPath)
                                                : client::Operation::Put(kMovesRecordPath, MovesRecordText(after)));
  return Commit(std::move(compares), std::move(operations), "/config");
}

absl::Status ReassignmentStore::Reassign(const ClusterLayout& layout, const Leaderships& states,
                                         const Assignment& targets) {
  for (auto target = targets.begin(); target != targets.end();) {
    const std::string& topic = target->first.topic;
    const std::string path = cluster::TopicPath(topic);
    const ClusterLayout::TopicZnode& znode = layout.topics.at(topic);
    SYNOD_ASSIGN_OR_RETURN(cluster::TopicInfo assignment, cluster::DecodeAssignment(znode.data));
    std::vector<client::Compare> compares = {ZnodeUnchanged(path, znode.mzxid)};
    for (; target != targets.end() && target->first.topic == topic; ++target) {
      const auto& [name, replicas] = *target;
      const PartitionReplicas& partition = layout.partitions.at(name);
      if (partition.moving())
        compares.push_back(ZnodeUnchanged(cluster::PartitionStatePath(name), states.at(name).mzxid));
      const cluster::PartitionInfo next = StoredReplicas(partition.ReassignedTo(replicas));
      if (next.Unassigns(StoredReplicas(partition)) && states.at(name).mzxid != 0)
        assignment.unassigned_epochs[name.partition] = states.at(name).stored.leader_epoch;
      assignment.partitions[name.partition] = next;
    }
    const std::string data = cluster::ReplaceAssignment(znode.data, assignment);
    SYNOD_RETURN_IF_ERROR(Commit(std::move(compares), {client::Operation::Set(path, data)}, path));
  }
  return absl::OkStatus();
}

absl::Status ReassignmentStore::RequestPreferredLeaders(const std::vector<TopicPartition>& partitions) {
  cluster::ClusterImage::Elections elections;
  elections.preferred.insert(partitions.begin(), partitions.end());
  const std::string path(cluster::kPreferredElectionPath);
  const absl::Status status =
      Commit({client::Compare::Missing(path)},
             {EnsureZnode("/admin"), client::Operation::Create(path, cluster::EncodeElections(elections))}, path);
  return absl::IsAborted(status) ? absl::OkStatus() : status;
}

}  // namespace synod::cli
