#include "broker/tools/cli/links/preflight.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "broker/cluster/topic_config.h"
#include "broker/tools/cli/kafka_acls.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/client/call.h"
#include "broker/tools/client/log_dirs.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

class LinkPreflight {
 public:
  LinkPreflight(LinkCommand* command, const std::vector<std::string>& topics)
      : link_(command->options.link), source_(*command->source), local_(*command->local), topics_(topics) {}

  absl::StatusOr<LinkFindings> Run() {
    SYNOD_ASSIGN_OR_RETURN(const bool recent, source_.AskAny([](kafka::KafkaConnection& to) {
      return to.Serves(static_cast<int16_t>(broker::protocol::ApiKey::kMetadata),
                       broker::protocol::kLinkSourceMetadata);
    }));
    if (!recent)
      return absl::FailedPreconditionError("a link needs Kafka 2.4 or later; use MirrorMaker for this source");
    if (topics_.empty())
      found_.warnings.push_back("no topic that these credentials may describe matches '" + link_.topics + "'");
    found_.notes.push_back("topics: " + SomeNames(topics_));
    for (const std::string& topic : topics_) {
      CheckSettings(topic);
      CheckRecords(topic);
    }
    for (const auto& [what, names] : errors_) found_.errors.push_back(what + ": " + SomeNames(names));
    for (const auto& [what, names] : warnings_) found_.warnings.push_back(what + ": " + SomeNames(names));
    for (const auto& [subject, check] :
         {std::pair("disk space", &LinkPreflight::CheckDisks), std::pair("groups", &LinkPreflight::CheckGroups),
          std::pair("ACLs", &LinkPreflight::CheckAcls), std::pair("users", &LinkPreflight::CheckUsers),
          std::pair("quotas", &LinkPreflight::CheckQuotas)}) {
      // One refusal must not make a broker count as failed for the next question.
      SYNOD_RETURN_IF_ERROR(source_.Refresh());
      if (const absl::Status status = (this->*check)(); !status.ok())
        (check == &LinkPreflight::CheckGroups ? found_.errors : found_.warnings)
            .push_back(absl::StrCat("could not check ", subject, ": ", status.message()));
    }
    found_.notes.emplace_back("transactional ids are not copied, so transactions must end at the source");
    return std::move(found_);
  }

 private:
  size_t ReplicasOf(const kafka::Partition& partition) const {
    return link_.replication_factor > 0 ? link_.replication_factor
                                        : std::min(partition.replicas.size(), local_.metadata().brokers.size());
  }

  void CheckSettings(const std::string& topic) {
    const absl::StatusOr<kafka::Settings> settings = SettingsOf(source_, topic);
    if (!settings.ok()) return errors_["cannot read the settings, which needs DescribeConfigs"].push_back(topic);
    cluster::ConfigText copied;
    for (const auto& [key, setting] : *settings) {
      const std::string value = setting.value.value_or("");
      if (std::ranges::count(cluster::CopiedSettings(), key) > 0) {
        copied[key] = value;
      } else if (!setting.is_default && key != broker::kReadOnlySetting) {
        warnings_[absl::StrCat(key, "=", value,
                               cluster::FindTopicSetting(key) == nullptr ? " is unknown to Synod" : " is not copied")]
            .push_back(topic);
      }
    }
    if (const auto problem = cluster::ProblemOfTopicConfig(copied)) errors_[*problem].push_back(topic);
    int64_t retention_ms = 0;
    if (copied["cleanup.policy"].find("compact") != std::string::npos &&
        absl::SimpleAtoi(copied["delete.retention.ms"], &retention_ms)) {
      const std::string limit = absl::FormatDuration(absl::Milliseconds(retention_ms / 2));
      warnings_["the first copy, or an outage, must take less than " + limit + " (half of delete.retention.ms)"]
          .push_back(topic);
    }
  }

  void CheckRecords(const std::string& topic) {
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(source_, {topic});
    if (partitions.empty()) return;
    const kafka::Partition& first = *source_.metadata().Find(partitions.front());
    if (ReplicasOf(first) > local_.metadata().brokers.size())
      errors_["--replication-factor exceeds the number of brokers"].push_back(topic);
    if (ReplicasOf(first) < first.replicas.size())
      warnings_[absl::StrCat(ReplicasOf(first), " replicas instead of ", first.replicas.size())].push_back(topic);
    const absl::StatusOr<Offsets> starts = AllOffsets(source_, partitions, kafka::kEarliest);
    absl::Status status = starts.status();
    for (size_t i = 0; status.ok() && i < partitions.size(); ++i)
      status = BatchAt(source_, partitions[i], starts->at(partitions[i])).status();
    if (absl::IsPermissionDenied(status)) {
      errors_["cannot fetch records, which needs Read"].push_back(topic);
    } else if (absl::IsUnimplemented(status)) {
      errors_["the oldest records have message format 0 or 1; delete them, or wait for retention"].push_back(topic);
    } else if (!status.ok()) {
      warnings_["could not check the records, because a leader did not answer"].push_back(topic);
    }
  }

  absl::Status CheckDisks() {
    const auto describe = [](kafka::KafkaConnection& to) { return kafka::DescribeLogDirs(to); };
    uint64_t needed = 0, free = 0;
    for (const auto& [leader, led] : source_.ByLeader(PartitionsOfTopics(source_, topics_))) {
      SYNOD_ASSIGN_OR_RETURN(const kafka::LogDirUsage usage, source_.Ask(leader, describe));
      for (const TopicPartition& name : led) {
        const kafka::LogDir* const directory = usage.Holding(name);
        if (directory == nullptr)
          return absl::PermissionDeniedError("the source tells sizes only with Describe on the cluster");
        if (local_.metadata().Find(name) == nullptr)
          needed += directory->replicas.at(name) * ReplicasOf(*source_.metadata().Find(name));
      }
    }
    for (const auto& [id, address] : local_.metadata().brokers) {
      SYNOD_ASSIGN_OR_RETURN(const kafka::LogDirUsage usage, local_.Ask(id, describe));
      for (const kafka::LogDir& directory : usage.directories) free += std::max<int64_t>(directory.free_bytes, 0);
    }
    (needed > free ? found_.errors : found_.notes)
        .push_back(absl::StrCat("the replicas need ", HumanBytes(needed), ", and the brokers have ", HumanBytes(free),
                                " free"));
    return absl::OkStatus();
  }

  absl::Status CheckGroups() {
    const cluster::LinkSelection selection(link_);
    SYNOD_ASSIGN_OR_RETURN(const auto groups, GroupsReading(source_, selection, topics_));
    std::vector<std::string> copied, left, shared;
    for (const auto& [id, address] : source_.metadata().brokers) {
      SYNOD_ASSIGN_OR_RETURN(const auto listed, source_.Ask(id, [](auto& to) { return kafka::ListGroups(to); }));
      for (const auto& [name, group] : listed) {
        if (groups.contains(name)) copied.push_back(name);
        if (!selection.HasGroup(name)) left.push_back(name);
        if (group.group_protocol == "share") shared.push_back(name);
      }
    }
    found_.notes.push_back("groups, as far as these credentials may describe them: " + SomeNames(copied));
    if (!left.empty()) found_.warnings.push_back("--groups leaves out: " + SomeNames(left));
    if (!shared.empty()) found_.warnings.push_back("Synod has no share groups: " + SomeNames(shared));
    return absl::OkStatus();
  }

  absl::Status CheckAcls() {
    const auto theirs = ListKafkaAcls(source_, {}), ours = ListKafkaAcls(local_, {});
    if (!theirs.ok()) {
      (link_.acls ? found_.errors : found_.warnings)
          .push_back(
              absl::StrCat("cannot read the source's ACLs (", theirs.status().message(),
                           "); without an authorizer, Apache Kafka cannot be fenced, and `promote` needs --fenced"));
      return absl::OkStatus();
    }
    const auto is_copied = [this](const KafkaAcl& acl) { return link_.acls && cluster::IsCopiedAclType(acl.type); };
    if (const auto left = std::ssize(*theirs) - std::ranges::count_if(*theirs, is_copied); left > 0)
      found_.warnings.push_back(absl::StrCat(left, link_.acls ? " ACLs on the cluster, users or tokens are not copied"
                                                              : " ACLs are not copied without --acls"));
    if (!link_.acls) return absl::OkStatus();
    if (!ours.ok()) {
      found_.errors.push_back(absl::StrCat("--acls: cannot read this cluster's ACLs: ", ours.status().message()));
      return absl::OkStatus();
    }
    const auto key = [](const KafkaAcl& acl) {
      return std::tuple(acl.type, acl.pattern, *acl.name, *acl.principal, *acl.host, acl.operation, acl.permission);
    };
    std::set<decltype(key(KafkaAcl()))> wanted;
    std::vector<std::string> fenced, removed;
    for (const KafkaAcl& acl : *theirs) {
      wanted.insert(key(acl));
      if (broker::access::AclEntry{*acl.principal, *acl.host, acl.operation, acl.permission} == cluster::FenceAcl())
        fenced.push_back(*acl.name);
    }
    if (!fenced.empty())
      found_.warnings.push_back(
          "the source denies all writes, which is copied unless it is the fence of an existing link: " +
          SomeNames(fenced));
    for (const KafkaAcl& acl : *ours) {
      if (is_copied(acl) && !wanted.contains(key(acl))) removed.push_back(*acl.principal + " on " + *acl.name);
    }
    if (!removed.empty())
      found_.errors.push_back("--acls would remove ACLs that only this cluster has: " + SomeNames(removed));
    return absl::OkStatus();
  }

  absl::Status CheckUsers() {
    const broker::protocol::DescribeUserScramCredentialsRequest all;
    SYNOD_ASSIGN_OR_RETURN(const auto response, source_.AskAny([&](auto& to) { return kafka::Call(to, all); }));
    if (response.error_code != 0) return kafka::Refusal("the source", response.error_code);
    std::vector<std::string> users(response.results.size());
    std::ranges::transform(response.results, users.begin(), [](const auto& result) { return result.user; });
    if (!users.empty())
      found_.warnings.push_back("SCRAM passwords cannot be copied; add these with `synod user`: " + SomeNames(users));
    return absl::OkStatus();
  }

  absl::Status CheckQuotas() {
    const broker::protocol::DescribeClientQuotasRequest all;
    SYNOD_ASSIGN_OR_RETURN(const auto response, source_.AskAny([&](auto& to) { return kafka::Call(to, all); }));
    if (response.error_code != 0) return kafka::Refusal("the source", response.error_code);
    std::vector<std::string> owners;
    for (size_t i = 0; response.entries.has_value() && i < response.entries->size(); ++i) {
      for (const auto& entity : (*response.entries)[i].entity)
        owners.push_back(entity.entity_type + " " + entity.entity_name.value_or("<default>"));
    }
    if (!owners.empty()) found_.warnings.push_back("quotas are not copied: " + SomeNames(owners));
    return absl::OkStatus();
  }

  const cluster::Link& link_;
  BrokerConnections &source_, &local_;
  const std::vector<std::string>& topics_;
  std::map<std::string, std::vector<std::string>> errors_, warnings_;  // the topics of each
  LinkFindings found_;
};

}  // namespace

absl::StatusOr<LinkFindings> CheckNewLink(LinkCommand& command, const std::vector<std::string>& topics) {
  return LinkPreflight(&command, topics).Run();
}

}  // namespace synod::cli
