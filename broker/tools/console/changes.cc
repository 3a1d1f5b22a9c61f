#include "broker/tools/console/changes.h"

#include <algorithm>
#include <atomic>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "broker/model/record_batch.h"
#include "broker/tools/client/call.h"
#include "broker/tools/client/topics.h"
#include "broker/tools/client/transactions.h"
#include "coordinator/base/printable.h"

namespace synod::console::topics {
namespace {

// The broker's limit. It is below that of a connection's socket, because its answer says more than silence.
constexpr int32_t kChangeTimeoutMs = 4000;

absl::Status ChangeStatus(const kafka::Outcome& outcome) {
  using Error = broker::ErrorCode;
  const auto error = static_cast<Error>(outcome.error_code);
  const std::string text = absl::StrCat("the broker answered ", std::string(broker::ErrorCodeName(error)),
                                        outcome.message.empty() ? "" : ": ", outcome.message);
  switch (error) {
    case Error::kNone:
      return absl::OkStatus();
    case Error::kTopicAlreadyExists:
      return absl::AlreadyExistsError(text);
    case Error::kTopicAuthorizationFailed:
    case Error::kGroupAuthorizationFailed:
    case Error::kTransactionalIdAuthorizationFailed:
    case Error::kClusterAuthorizationFailed:
      return absl::PermissionDeniedError(text + "; add a Kafka ACL for the console, or set admin.console.kafkaConfig");
    case Error::kUnknownMemberId:
    case Error::kRebalanceInProgress:
      return absl::AlreadyExistsError("the group has active members; stop them before you reset its offsets");
    case Error::kNonEmptyGroup:
      return absl::AlreadyExistsError("the group has active members or pending offsets; stop its consumers first");
    case Error::kNotController:
    case Error::kCoordinatorLoadInProgress:
    case Error::kNotEnoughReplicas:
      return absl::UnavailableError(text + "; try again");
    // A broker that loses its role also gives these for a write that it has begun.
    case Error::kNotLeaderOrFollower:
    case Error::kNotCoordinator:
    case Error::kCoordinatorNotAvailable:
    case Error::kNotEnoughReplicasAfterAppend:
    case Error::kKafkaStorageError:
    case Error::kRequestTimedOut:
    case Error::kUnknownServerError:
      return absl::DeadlineExceededError(text);
    default:
      return absl::InvalidArgumentError(text);
  }
}

template <typename Result>
absl::StatusOr<Result> SendOnce(Cluster& cluster, const Metadata& metadata, int32_t id, Query<Result> change) {
  const auto broker = metadata.brokers.find(id);
  if (broker == metadata.brokers.end())
    return absl::UnavailableError("the broker that must make this change is offline; check the brokers");
  // Set by the connection's thread before it sends, or by the caller when it gives up.
  const auto claimed = std::make_shared<std::atomic_flag>();
  const Query<Result> query = [claimed,
                               change = std::move(change)](KafkaConnection& connection) -> absl::StatusOr<Result> {
    // If the broker has closed the connection, this fails while the query can still be repeated.
    SYNOD_RETURN_IF_ERROR(connection.ReadVersions().status());
    if (claimed->test_and_set()) return absl::UnavailableError("the connection was lost");
    return change(connection);
  };
  auto response = cluster.fetch_connections()
                      .Submit(broker->second.address, query)
                      .Take(std::chrono::milliseconds(kChangeTimeoutMs));
  if (response.ok()) return response;
  const std::string text = absl::StrCat("broker ", id, ": ", response.status().message());
  return claimed->test_and_set() ? absl::DeadlineExceededError(text) : absl::UnavailableError(text);
}

absl::Status SendToBroker(Cluster& cluster, const Metadata& metadata, int32_t id, Query<kafka::Outcome> change) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Outcome outcome, SendOnce(cluster, metadata, id, std::move(change)));
  return ChangeStatus(outcome);
}

absl::Status SendToController(Cluster& cluster, const Metadata& metadata, Query<kafka::Outcome> change) {
  return SendToBroker(cluster, metadata, metadata.controller, std::move(change));
}

absl::StatusOr<kafka::Transaction> FindTransaction(Cluster& cluster, const Metadata& metadata, const std::string& id) {
  const Query<kafka::Coordinator> find = [id](auto& to) {
    return kafka::FindCoordinator(to, kafka::CoordinatorType::kTransaction, id);
  };
  if (!metadata.brokers.contains(metadata.controller)) return absl::UnavailableError("the cluster has no controller");
  SYNOD_ASSIGN_OR_RETURN(const kafka::Coordinator coordinator,
                         cluster.connections().Submit(metadata.brokers.at(metadata.controller).address, find).Take());
  if (!metadata.brokers.contains(coordinator.id))
    return absl::UnavailableError("the transaction's coordinator is not available; check the brokers and the ACLs");
  const Query<kafka::Transactions> describe = [id, coordinator](auto& to) {
    return kafka::DescribeTransactions(to, coordinator.id, {id});
  };
  SYNOD_ASSIGN_OR_RETURN(kafka::Transactions found,
                         cluster.connections().Submit(metadata.brokers.at(coordinator.id).address, describe).Take());
  if (const absl::Status status = ChangeStatus({found.error_code}); !status.ok())
    return absl::IsDeadlineExceeded(status) ? absl::UnavailableError(status.message()) : status;
  if (found.transactions.empty()) return absl::NotFoundError("transactional ID " + Printable(id) + " does not exist");
  return std::move(found.transactions[0]);
}

// The brokers accept the removal of any name.
absl::Status CheckRemovals(Cluster& cluster, const Metadata& metadata, int32_t id, kafka::ConfigResource type,
                           const std::string& name, const SettingChanges& changes) {
  if (std::ranges::all_of(changes, [](const auto& change) { return change.second.has_value(); }) ||
      !metadata.brokers.contains(id))
    return absl::OkStatus();
  const Query<kafka::DescribedSettings> describe = [type, name](auto& to) {
    return kafka::DescribeSettings(to, type, name);
  };
  SYNOD_ASSIGN_OR_RETURN(const auto known,
                         cluster.connections().Submit(metadata.brokers.at(id).address, describe).Take());
  for (const auto& [key, value] : changes) {
    if (!value && known.outcome.error_code == 0 && !known.settings.contains(key))
      return absl::InvalidArgumentError("cannot remove " + Printable(key) + ": no such config is set; check the name");
  }
  return absl::OkStatus();
}

// It goes to the broker that AclsView asks, which is then the first to know. Returns how many ACLs were changed.
absl::StatusOr<size_t> SendAclChange(Cluster& cluster, Query<kafka::Acls> change) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata());
  const int32_t id = metadata->brokers.empty() ? -1 : metadata->brokers.begin()->first;
  SYNOD_ASSIGN_OR_RETURN(const kafka::Acls changed, SendOnce(cluster, *metadata, id, std::move(change)));
  SYNOD_RETURN_IF_ERROR(ChangeStatus(changed.outcome));
  return changed.acls.size();
}

// MurmurHash2, with Kafka's seed.
uint32_t KeyHash(std::string_view key) {
  constexpr uint32_t kSeed = 0x9747b28c, kFactor = 0x5bd1e995;
  const auto little_endian = [](std::string_view bytes) {
    uint32_t word = 0;
    for (size_t i = 0; i < bytes.size(); ++i) word |= uint32_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
    return word;
  };
  uint32_t hash = kSeed ^ static_cast<uint32_t>(key.size());
  for (; key.size() >= 4; key.remove_prefix(4)) {
    const uint32_t word = little_endian(key.substr(0, 4)) * kFactor;
    hash = (hash * kFactor) ^ ((word ^ (word >> 24)) * kFactor);
  }
  if (!key.empty()) hash = (hash ^ little_endian(key)) * kFactor;
  hash = (hash ^ (hash >> 13)) * kFactor;
  return (hash ^ (hash >> 15)) & 0x7fffffff;
}

}  // namespace

absl::Status CreateTopic(Cluster& cluster, const std::string& name, int32_t partitions, int16_t replication_factor,
                         const SettingChanges& settings) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata());
  kafka::NewTopic topic{name, partitions, replication_factor, {}};
  for (const auto& [key, value] : settings) {
    if (value) topic.settings[key] = *value;
  }
  return SendToController(cluster, *metadata,
                          [topic](auto& to) { return kafka::CreateTopic(to, topic, kChangeTimeoutMs); });
}

absl::Status AlterTopicSettings(Cluster& cluster, const std::string& name, const SettingChanges& settings) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(name));
  SYNOD_RETURN_IF_ERROR(CheckRemovals(cluster, *found.metadata, found.metadata->controller,
                                      kafka::ConfigResource::kTopic, name, settings));
  return SendToController(cluster, *found.metadata, [name, settings](auto& to) {
    return kafka::AlterSettings(to, kafka::ConfigResource::kTopic, name, settings);
  });
}

absl::Status CommitOffsets(Cluster& cluster, Groups& groups, const std::string& group, const Offsets& offsets) {
  SYNOD_ASSIGN_OR_RETURN(const auto details, groups.View(group));
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata());
  for (const auto& [partition, offset] : offsets) {
    if (metadata->Find(partition) == nullptr) {
      return absl::NotFoundError(
          absl::StrCat("partition ", Printable(partition.topic), "-", partition.partition, " does not exist"));
    }
  }
  if (details->share) {
    return SendToBroker(cluster, *metadata, details->coordinator,
                        [group, offsets](auto& to) { return kafka::AlterShareOffsets(to, group, offsets); });
  }
  const Query<kafka::PartitionErrors> commit = [group, offsets](auto& to) {
    return kafka::CommitOffsets(to, group, offsets);
  };
  SYNOD_ASSIGN_OR_RETURN(const auto errors, SendOnce(cluster, *metadata, details->coordinator, commit));
  if (errors.empty()) return absl::OkStatus();
  absl::Status status = ChangeStatus({errors.begin()->second});
  const size_t committed = offsets.size() - std::min(errors.size(), offsets.size());
  if (committed == 0) return status;
  return absl::DeadlineExceededError(
      absl::StrCat("only ", committed, " of ", offsets.size(), " offsets were reset; ", status.message()));
}

absl::Status DeleteGroup(Cluster& cluster, Groups& groups, const std::string& group) {
  SYNOD_ASSIGN_OR_RETURN(const auto details, groups.View(group));
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata());
  return SendToBroker(cluster, *metadata, details->coordinator,
                      [group](auto& to) { return kafka::DeleteGroup(to, group); });
}

absl::Status DeleteTopic(Cluster& cluster, const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(name));
  return SendToController(cluster, *found.metadata,
                          [name](auto& to) { return kafka::DeleteTopic(to, name, kChangeTimeoutMs); });
}

absl::Status AddPartitions(Cluster& cluster, const std::string& name, int32_t total) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(name));
  return SendToController(cluster, *found.metadata, [name, total](auto& to) {
    return kafka::CreatePartitions(to, name, total, kChangeTimeoutMs);
  });
}

absl::Status DeleteRecords(Cluster& cluster, const TopicPartition& partition, int64_t before) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(partition.topic));
  SYNOD_RETURN_IF_ERROR(ChosenPartitions(partition.topic, *found.topic, partition.partition).status());
  return SendToBroker(
      cluster, *found.metadata, found.topic->partitions.at(partition.partition).leader,
      [partition, before](auto& to) -> absl::StatusOr<kafka::Outcome> {
        SYNOD_ASSIGN_OR_RETURN(auto outcomes, kafka::DeleteRecords(to, {{partition, before}}, kChangeTimeoutMs));
        return outcomes[partition];
      });
}

absl::StatusOr<size_t> ElectLeaders(Cluster& cluster, const std::string& name, std::optional<int32_t> partition,
                                    kafka::Election election) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(name));
  SYNOD_ASSIGN_OR_RETURN(const auto partitions, ChosenPartitions(name, *found.topic, partition));
  const Query<kafka::PartitionOutcomes> elect = [election, partitions](auto& to) {
    return kafka::ElectLeaders(to, election, partitions, kChangeTimeoutMs);
  };
  SYNOD_ASSIGN_OR_RETURN(const auto outcomes, SendOnce(cluster, *found.metadata, found.metadata->controller, elect));
  const size_t elected = std::ranges::count(outcomes, 0, [](const auto& entry) { return entry.second.error_code; });
  for (const auto& [failed, outcome] : outcomes) {
    const absl::Status status = ChangeStatus(outcome);
    if (status.ok()) continue;
    return absl::Status(status.code(),
                        absl::StrCat(elected, " of ", outcomes.size(), " leaders were elected; for partition ",
                                     failed.partition, " ", status.message()));
  }
  return elected;
}

absl::Status AbortTransaction(Cluster& cluster, const std::string& id, int64_t start_ms) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata(std::chrono::milliseconds(0)));
  SYNOD_ASSIGN_OR_RETURN(const kafka::Transaction transaction, FindTransaction(cluster, *metadata, id));
  if (!transaction.open() || transaction.start_ms != start_ms)
    return absl::AlreadyExistsError("that transaction is no longer open, so nothing was aborted");
  SYNOD_RETURN_IF_ERROR(
      SendToBroker(cluster, *metadata, kafka::BrokerForAbort(*metadata, transaction),
                   [metadata, transaction](auto& to) { return kafka::AbortTransaction(to, *metadata, transaction); }));
  const absl::StatusOr<kafka::Transaction> after = FindTransaction(cluster, *metadata, id);
  if (!after.ok()) return absl::DeadlineExceededError(after.status().message());
  return after->aborted()
             ? absl::OkStatus()
             : absl::DeadlineExceededError("a producer is using the ID, whose state is now " + after->state);
}

absl::Status AlterBrokerSettings(Cluster& cluster, std::optional<int32_t> id, const SettingChanges& settings) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata());
  const int32_t asked = id.value_or(metadata->controller);
  SYNOD_RETURN_IF_ERROR(
      CheckRemovals(cluster, *metadata, asked, kafka::ConfigResource::kBroker, absl::StrCat(asked), settings));
  return SendToBroker(cluster, *metadata, asked, [id, settings](auto& to) {
    return kafka::AlterSettings(to, kafka::ConfigResource::kBroker, id ? absl::StrCat(*id) : "", settings);
  });
}

absl::Status CreateAcl(Cluster& cluster, const kafka::Acl& acl) {
  return SendAclChange(cluster, [acl](auto& to) { return kafka::CreateAcls(to, {acl}); }).status();
}

absl::Status DeleteAcl(Cluster& cluster, const kafka::Acl& acl) {
  const Query<kafka::Acls> remove = [acl](auto& to) { return kafka::DeleteAcls(to, {acl}); };
  SYNOD_ASSIGN_OR_RETURN(const size_t deleted, SendAclChange(cluster, remove));
  return deleted > 0 ? absl::OkStatus() : absl::NotFoundError("there is no such ACL, so nothing was removed");
}

absl::StatusOr<RecordPosition> Produce(Cluster& cluster, const std::string& topic, std::optional<int32_t> partition,
                                       const NewRecord& record) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(topic));
  const int64_t now = absl::ToUnixMillis(absl::Now());
  const int64_t count = std::max<int64_t>(std::ssize(found.topic->partitions), 1);
  const int32_t id = partition.value_or(static_cast<int32_t>((record.key ? KeyHash(*record.key) : now) % count));
  SYNOD_RETURN_IF_ERROR(ChosenPartitions(topic, *found.topic, id).status());
  std::vector<broker::RecordHeader> headers;
  headers.reserve(record.headers.size());
  for (const auto& [name, value] : record.headers) headers.push_back({name, value});
  const auto batch =
      std::make_shared<const std::string>(broker::BatchBuilder().Add(record.key, record.value, now, headers).Build());
  broker::protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = kChangeTimeoutMs;
  request.topic_data.push_back({topic, {{id, *batch}}});
  // The request points into `batch`.
  const Query<broker::protocol::ProduceResponse> produce = [request, batch](auto& to) {
    return kafka::Call(to, request);
  };
  SYNOD_ASSIGN_OR_RETURN(const auto response,
                         SendOnce(cluster, *found.metadata, found.topic->partitions.at(id).leader, produce));
  if (response.responses.empty() || response.responses[0].partition_responses.empty())
    return absl::DeadlineExceededError("the broker sent an empty response");
  const auto& result = response.responses[0].partition_responses[0];
  SYNOD_RETURN_IF_ERROR(ChangeStatus({result.error_code, result.error_message.value_or("")}));
  return RecordPosition{id, result.base_offset};
}

}  // namespace synod::console::topics
