#include "broker/tools/cli/backup/restore_checks.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "broker/access/acl_table.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/backup/restore_target.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

class RestoreChecks {
 public:
  RestoreChecks(BrokerConnections* brokers, RestorePlan* plan) : brokers_(*brokers), plan_(*plan) {}

  absl::StatusOr<size_t> ForTopics(ClusterZnodes& znodes, const RestoredGroups& groups, bool records_loss) {
    // Read is for DescribeProducers, which tells the open transactions.
    SYNOD_RETURN_IF_ERROR(CheckTopicRights({{Operation::kWrite, "Write"}, {Operation::kRead, "Read"}}));
    SYNOD_RETURN_IF_ERROR(CheckCreation());
    if (!may_alter_) lacking_["Alter on the cluster"];
    SYNOD_RETURN_IF_ERROR(ReadLimits());
    SYNOD_RETURN_IF_ERROR(CheckGroups(groups));
    ReportRights();
    SYNOD_RETURN_IF_ERROR(CheckZnodes(znodes, records_loss));
    return CheckBatchSizes();
  }

  absl::Status ForGroups(const RestoredGroups& groups) {
    SYNOD_RETURN_IF_ERROR(CheckTopicRights({{Operation::kRead, "Read"}}));
    SYNOD_RETURN_IF_ERROR(ReadLimits());
    SYNOD_RETURN_IF_ERROR(CheckGroups(groups));
    ReportRights();
    return absl::OkStatus();
  }

 private:
  using Operation = broker::access::AclOperation;

  // Negative: the broker does not tell.
  static bool Lacks(int32_t granted, Operation operation) {
    return granted >= 0 && (granted & broker::access::Bit(operation)) == 0;
  }

  absl::Status CheckTopicRights(const std::map<Operation, std::string>& needed) {
    broker::protocol::MetadataRequest request;
    request.allow_auto_topic_creation = false;
    request.include_cluster_authorized_operations = request.include_topic_authorized_operations = true;
    request.topics.emplace();
    for (const RestoredTopic& topic : plan_.topics) request.topics->push_back({{}, topic.name});
    SYNOD_ASSIGN_OR_RETURN(const auto response, brokers_.AskAny([&](auto& to) {
      return kafka::Call(to, request, {.max_bytes = kafka::kMaxResponseBytes});
    }));
    may_alter_ = !Lacks(response.cluster_authorized_operations, Operation::kAlter);
    for (const auto& topic : response.topics) {
      // Each of the others implies Describe.
      const bool hidden = topic.error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed);
      for (const auto& [operation, name] : needed) {
        if (hidden || Lacks(topic.topic_authorized_operations, operation))
          lacking_[name + " on the topics"].push_back(topic.name.value_or(""));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CheckCreation() {
    constexpr size_t kRefusalsShown = 10;
    SYNOD_ASSIGN_OR_RETURN(const auto outcomes, ValidateRestoredTopics(brokers_, plan_.topics));
    std::vector<std::string> too_wide, refused;
    for (const RestoredTopic& topic : plan_.topics) {
      if (!outcomes.contains(topic.name)) continue;
      const kafka::Outcome& outcome = outcomes.at(topic.name);
      if (outcome.error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed))
        lacking_["Create on the topics"].push_back(topic.name);
      const bool denied = outcome.error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed) ||
                          outcome.error_code == Code(broker::ErrorCode::kClusterAuthorizationFailed);
      if (outcome.error_code != Code(broker::ErrorCode::kTopicAuthorizationFailed)) may_alter_ = !denied;
      if (topic.replicas > std::ssize(brokers_.metadata().brokers)) {
        too_wide.push_back(absl::StrCat(topic.source, " needs ", topic.replicas, " replicas"));
      } else if (outcome.error_code != 0 && !denied) {
        refused.push_back(topic.name);
        if (refused.size() <= kRefusalsShown) plan_.problems.emplace_back(OutcomeStatus(outcome, topic.name).message());
      }
    }
    if (refused.size() > kRefusalsShown)
      plan_.problems.push_back("the brokers also refuse " +
                               SomeNames({refused.begin() + kRefusalsShown, refused.end()}));
    if (!too_wide.empty())
      plan_.problems.push_back(absl::StrCat(SomeNames(too_wide), ", and ", brokers_.metadata().brokers.size(),
                                            " brokers are running; start more, or use --replication-factor"));
    return absl::OkStatus();
  }

  // The lowest of all brokers. A restore that may not read them goes on, as it would most likely succeed.
  absl::Status ReadLimits() {
    bool denied = false;
    for (const auto& [id, address] : brokers_.metadata().brokers) {
      const auto found = brokers_.Ask(
          id, [id](auto& to) { return kafka::DescribeSettings(to, kafka::ConfigResource::kBroker, absl::StrCat(id)); });
      if (absl::IsUnavailable(found.status())) continue;  // it is about to leave the cluster
      SYNOD_RETURN_IF_ERROR(found.status());
      denied |= found->outcome.error_code != 0;
      for (const auto& [key, limit] :
           {std::pair("socket.request.max.bytes", &request_max_), {"offset.metadata.max.bytes", &metadata_max_}}) {
        int64_t value = 0;
        if (found->settings.contains(key) && absl::SimpleAtoi(found->settings.at(key).value.value_or(""), &value))
          *limit = std::min(*limit, value);
      }
    }
    if (denied)
      plan_.warnings.push_back("the brokers' size limits are not checked without DescribeConfigs on the cluster");
    return absl::OkStatus();
  }

  absl::Status CheckGroups(const RestoredGroups& groups) {
    SYNOD_ASSIGN_OR_RETURN(const GroupObstacles obstacles, FindGroupObstacles(brokers_, groups));
    if (!obstacles.denied.empty()) lacking_["Read on the groups"] = obstacles.denied;
    if (!obstacles.active.empty())
      plan_.problems.push_back("these groups have members: " + SomeNames(obstacles.active) +
                               "; stop them, or choose others with --group");
    std::vector<std::string> too_long;
    int64_t longest = 0;
    for (const auto& [group, offsets] : groups) {
      int64_t bytes = 0;
      for (const auto& [name, committed] : offsets) bytes = std::max<int64_t>(bytes, std::ssize(committed.metadata));
      if (bytes > metadata_max_) too_long.push_back(group);
      longest = std::max(longest, bytes);
    }
    if (!too_long.empty())
      plan_.problems.push_back(absl::StrCat("the offsets of the groups ", SomeNames(too_long), " have up to ", longest,
                                            " bytes of metadata; raise the brokers' offset.metadata.max.bytes from ",
                                            metadata_max_));
    return absl::OkStatus();
  }

  void ReportRights() {
    std::vector<std::string> rights;
    rights.reserve(lacking_.size());
    for (const auto& [right, names] : lacking_)
      rights.push_back(names.empty() ? right : right + " " + SomeNames(names));
    if (!rights.empty())
      plan_.problems.push_back("authorization failed: the user lacks " + absl::StrJoin(rights, "; ") +
                               "; see `synod topic acl add`");
  }

  // Each is tried in a multi whose last operation fails, so it changes nothing.
  absl::Status CheckZnodes(ClusterZnodes& znodes, bool records_loss) {
    namespace cluster = broker::cluster;
    std::vector<std::string> parents = {kRestoresPath, std::string(cluster::kLinkedTopicsPath)};
    if (records_loss) parents.emplace_back(cluster::kLossesPath);
    std::vector<std::string> refused;
    std::string reason;  // of the first
    for (const std::string& parent : parents) {
      const std::string child = parent + "/probe";
      const client::CreateOptions if_missing{.on_existing = client::OnExisting::kKeep};
      absl::Status status = znodes.Commit(
          {client::Operation::Create(parent, "", if_missing),
           client::Operation::Create(child, parent == kRestoresPath ? plan_.Record().Encode() : "", if_missing),
           client::Operation::Delete(child), client::Operation::Check(std::string(cluster::kClusterIdPath), INT32_MAX)},
          parent);
      if (absl::IsAborted(status)) continue;
      if (!absl::IsFailedPrecondition(status)) return status;
      if (refused.empty()) reason = std::string(status.message());
      refused.push_back(parent);
    }
    if (!refused.empty())
      plan_.problems.push_back("the restore cannot write the znodes in " + SomeNames(refused) + ": " + reason);
    return absl::OkStatus();
  }

  // max.message.bytes does not apply to restored batches, but the limit for a request does.
  size_t CheckBatchSizes() {
    constexpr int64_t kRequestOverhead = 1024;
    const int64_t batch_max = request_max_ - kRequestOverhead;
    std::vector<std::string> too_large, doubtful;
    for (const RestoredTopic& topic : plan_.topics) {
      const auto limit = topic.copy.settings.find("max.message.bytes");
      int64_t allowed = 0;
      if (std::ranges::any_of(topic.copy.partitions, [batch_max](const auto& partition) {
            return partition.last.has_value() && std::cmp_greater(partition.last->size_bytes(), batch_max);
          })) {
        too_large.push_back(topic.source);
      } else if (limit != topic.copy.settings.end() && absl::SimpleAtoi(limit->second, &allowed) &&
                 std::min(allowed, topic.copy.bytes) > batch_max) {
        doubtful.push_back(topic.source);
      }
    }
    const std::string advice = absl::StrCat(" batches that exceed the brokers' socket.request.max.bytes, ",
                                            request_max_, "; raise it above the topics' max.message.bytes");
    if (!too_large.empty()) plan_.problems.push_back("the topics " + SomeNames(too_large) + " have" + advice);
    if (!doubtful.empty()) plan_.warnings.push_back("the topics " + SomeNames(doubtful) + " may have" + advice);
    // The names of many topics with tiny batches take several times the room of those.
    return std::min<size_t>(topic_backup::RestoreOptions().request_bytes, request_max_ / 6);
  }

  BrokerConnections& brokers_;
  RestorePlan& plan_;
  std::map<std::string, std::vector<std::string>> lacking_;  // names, by the right
  bool may_alter_ = true;
  int64_t request_max_ = INT64_MAX, metadata_max_ = INT64_MAX;
};

}  // namespace

absl::StatusOr<size_t> CheckTopicRestore(BrokerConnections& brokers, ClusterZnodes& znodes,
                                         const RestoredGroups& groups, bool records_loss, RestorePlan* plan) {
  return RestoreChecks(&brokers, plan).ForTopics(znodes, groups, records_loss);
}

absl::Status CheckGroupRestore(BrokerConnections& brokers, const RestoredGroups& groups, RestorePlan* plan) {
  return RestoreChecks(&brokers, plan).ForGroups(groups);
}

}  // namespace synod::cli
