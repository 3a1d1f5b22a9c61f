#include "broker/tools/console/change_request.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/model/setting_units.h"
#include "broker/tools/console/changes.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

absl::Status MalformedBody(const char* schema) {
  return absl::InvalidArgumentError(absl::StrCat("the body must be JSON in the form of ", schema, " in openapi.yaml"));
}

absl::StatusOr<Json> EmptyObjectIfOk(const absl::Status& status) {
  return status.ok() ? absl::StatusOr<Json>(Json::object()) : absl::StatusOr<Json>(status);
}

// Also appends them to `detail`.
absl::StatusOr<SettingChanges> ReadSettingChanges(const Json& body, std::string* detail) {
  if (!body.is_object()) return MalformedBody("SettingChanges");
  SettingChanges settings;
  for (const auto& [key, value] : body.items()) {
    if (!value.is_string() && !value.is_null()) return MalformedBody("SettingChanges");
    settings[key] = std::nullopt;
    if (value.is_string()) {
      SYNOD_ASSIGN_OR_RETURN(settings[key], broker::WithoutUnit(key, value.get<std::string>()));
    }
    const bool secret = key.ends_with(".password") || key.ends_with(".key") || key.ends_with(".jaas.config");
    absl::StrAppend(detail, detail->empty() ? "" : " ", key, "=",
                    secret ? "(hidden)" : settings[key].value_or("(default)"));
  }
  return settings;
}

// False if the member is neither missing, null nor of the schema NewBytes.
bool ReadNewBytes(const Json& object, const char* member, std::optional<std::string>* bytes) {
  const auto found = object.find(member);
  if (found == object.end() || found->is_null()) return true;
  if (!HasOnlyMembers(*found, {"text", "base64"}) || found->size() != 1 || !found->front().is_string()) return false;
  *bytes = found->front().get<std::string>();
  return found->contains("text") || absl::Base64Unescape(found->front().get<std::string>(), &**bytes);
}

std::optional<int64_t> NumberMember(const Json& object, const char* member, uint64_t max) {
  const auto found = object.find(member);
  if (found == object.end() || !found->is_number_unsigned() || found->get<uint64_t>() > max) return std::nullopt;
  return found->get<int64_t>();
}

absl::Status MissingParameter(const char* name) {
  return absl::InvalidArgumentError(absl::StrCat("the parameter ", name, " is required"));
}

template <typename Value>
absl::StatusOr<Value> ReadAclPart(Parameters& parameters, const char* name,
                                  std::optional<Value> (*named)(std::string_view), const char* examples) {
  const std::string text = parameters.RequiredText(name);
  if (const std::optional<Value> value = named(text)) return *value;
  return absl::InvalidArgumentError(
      absl::StrCat("the ", name, " \"", Printable(text), "\" is unknown; give one such as ", examples));
}

// Every part is required, because a filter that lacks one would remove more than one ACL.
absl::StatusOr<Change> ReadAclChange(Parameters& parameters, const char* request,
                                     absl::Status (*apply)(Cluster&, const kafka::Acl&)) {
  namespace acls = broker::access;
  const auto type = ReadAclPart(parameters, "resource_type", acls::ResourceTypeNamed, "Topic or Group");
  const auto operation = ReadAclPart(parameters, "operation", acls::OperationNamed, "Read or Write");
  const auto permission = ReadAclPart(parameters, "permission", acls::PermissionNamed, "Allow or Deny");
  const auto pattern = parameters.Flag("prefixed") ? acls::PatternType::kPrefixed : acls::PatternType::kLiteral;
  const std::string name = parameters.RequiredText("name"), principal = parameters.RequiredText("principal"),
                    host = parameters.RequiredText("host");
  for (const absl::Status& status : {type.status(), operation.status(), permission.status()})
    SYNOD_RETURN_IF_ERROR(status);
  const kafka::Acl acl{*type, pattern, name, principal, host, *operation, *permission};
  return Change{request, acls::ResourcePattern{*type, pattern, name}.ToString(),
                acls::AclEntry{principal, host, *operation, *permission}.ToString(),
                [=](Cluster& cluster, Groups&) { return EmptyObjectIfOk(apply(cluster, acl)); }};
}

}  // namespace

absl::StatusOr<Change> ReadCreateTopic(Parameters& parameters, const Json& body) {
  const std::string name = parameters.RequiredText("name");
  const auto partitions = static_cast<int32_t>(parameters.Integer("partitions", 1, INT32_MAX).value_or(-1));
  const auto replicas = static_cast<int16_t>(parameters.Integer("replication_factor", 1, INT16_MAX).value_or(-1));
  std::string detail = absl::StrCat("partitions=", partitions, " replication_factor=", replicas);
  SYNOD_ASSIGN_OR_RETURN(const SettingChanges settings, ReadSettingChanges(body, &detail));
  return Change{"CreateTopics", "Topic:" + name, detail, [=](Cluster& cluster, Groups&) {
                  return EmptyObjectIfOk(CreateTopic(cluster, name, partitions, replicas, settings));
                }};
}

absl::StatusOr<Change> ReadAlterSettings(Parameters& parameters, const Json& body) {
  const std::string name = parameters.RequiredText("name");
  std::string detail;
  SYNOD_ASSIGN_OR_RETURN(const SettingChanges settings, ReadSettingChanges(body, &detail));
  return Change{"IncrementalAlterConfigs", "Topic:" + name, detail, [=](Cluster& cluster, Groups&) {
                  return EmptyObjectIfOk(AlterTopicSettings(cluster, name, settings));
                }};
}

absl::StatusOr<Change> ReadProduce(Parameters& parameters, const Json& body) {
  const std::string name = parameters.RequiredText("name");
  const std::optional<int32_t> partition = ReadPartition(parameters);
  NewRecord record;
  // The value is required: a null deletes the key in a compacted topic, which must not happen by omission.
  if (!HasOnlyMembers(body, {"key", "value", "headers"}) || !body.contains("value") ||
      !ReadNewBytes(body, "key", &record.key) || !ReadNewBytes(body, "value", &record.value))
    return MalformedBody("NewRecord");
  if (const auto headers = body.find("headers"); headers != body.end()) {
    if (!headers->is_array()) return MalformedBody("NewRecord");
    for (const Json& header : *headers) {
      const std::optional<std::string> header_name = TextMember(header, "name");
      std::optional<std::string> value;
      if (!HasOnlyMembers(header, {"name", "value"}) || !header_name || !ReadNewBytes(header, "value", &value))
        return MalformedBody("NewRecord");
      record.headers.emplace_back(*header_name, std::move(value));
    }
  }
  return Change{"Produce", "Topic:" + name, "", [=](Cluster& cluster, Groups&) -> absl::StatusOr<Json> {
                  SYNOD_ASSIGN_OR_RETURN(const RecordPosition written, Produce(cluster, name, partition, record));
                  return Json{{"partition", written.partition}, {"offset", written.offset}};
                }};
}

absl::StatusOr<Change> ReadCommitOffsets(Parameters& parameters, const Json& body) {
  const std::string name = parameters.RequiredText("name");
  if (!body.is_array() || body.empty()) return MalformedBody("NewOffsets");
  Offsets offsets;
  std::string detail;
  for (const Json& entry : body) {
    const std::optional<std::string> topic = TextMember(entry, "topic");
    const auto partition = NumberMember(entry, "partition", INT32_MAX);
    const auto offset = NumberMember(entry, "offset", INT64_MAX);
    if (!topic || !partition || !offset || entry.size() != 3) return MalformedBody("NewOffsets");
    offsets[{*topic, static_cast<int32_t>(*partition)}] = *offset;
    absl::StrAppend(&detail, detail.empty() ? "" : " ", *topic, "/", *partition, "=", *offset);
  }
  return Change{"OffsetCommit", "Group:" + name, detail, [=](Cluster& cluster, Groups& groups) {
                  return EmptyObjectIfOk(CommitOffsets(cluster, groups, name, offsets));
                }};
}

absl::StatusOr<Change> ReadDeleteGroup(Parameters& parameters, const Json& /*body*/) {
  const std::string name = parameters.RequiredText("name");
  return Change{"DeleteGroups", "Group:" + name, "",
                [=](Cluster& cluster, Groups& groups) { return EmptyObjectIfOk(DeleteGroup(cluster, groups, name)); }};
}

absl::StatusOr<Change> ReadDeleteTopic(Parameters& parameters, const Json& /*body*/) {
  const std::string name = parameters.RequiredText("name");
  return Change{"DeleteTopics", "Topic:" + name, "",
                [=](Cluster& cluster, Groups&) { return EmptyObjectIfOk(DeleteTopic(cluster, name)); }};
}

absl::StatusOr<Change> ReadAddPartitions(Parameters& parameters, const Json& /*body*/) {
  const std::string name = parameters.RequiredText("name");
  const std::optional<int64_t> total = parameters.Integer("total", 1, INT32_MAX);
  if (!total) return MissingParameter("total");
  return Change{"CreatePartitions", "Topic:" + name, absl::StrCat("total=", *total), [=](Cluster& cluster, Groups&) {
                  return EmptyObjectIfOk(AddPartitions(cluster, name, static_cast<int32_t>(*total)));
                }};
}

absl::StatusOr<Change> ReadDeleteRecords(Parameters& parameters, const Json& /*body*/) {
  const std::string name = parameters.RequiredText("name");
  const std::optional<int32_t> partition = ReadPartition(parameters);
  const std::optional<int64_t> before = parameters.Integer("before", 0, INT64_MAX);
  if (!partition || !before) return MissingParameter(partition ? "before" : "partition");
  return Change{"DeleteRecords", "Topic:" + name, absl::StrCat("partition=", *partition, " before=", *before),
                [=](Cluster& cluster, Groups&) {
                  return EmptyObjectIfOk(DeleteRecords(cluster, {name, *partition}, *before));
                }};
}

absl::StatusOr<Change> ReadElection(Parameters& parameters, const Json& /*body*/) {
  const std::string name = parameters.RequiredText("name");
  const std::optional<int32_t> partition = ReadPartition(parameters);
  const auto election = static_cast<kafka::Election>(parameters.Choice("type", {"preferred", "unclean"}));
  const std::string detail = absl::StrCat(election == kafka::Election::kUnclean ? "unclean" : "preferred",
                                          partition ? absl::StrCat(" partition=", *partition) : "");
  return Change{"ElectLeaders", "Topic:" + name, detail, [=](Cluster& cluster, Groups&) -> absl::StatusOr<Json> {
                  SYNOD_ASSIGN_OR_RETURN(const size_t elected, ElectLeaders(cluster, name, partition, election));
                  return Json{{"elected", elected}};
                }};
}

absl::StatusOr<Change> ReadAbort(Parameters& parameters, const Json& /*body*/) {
  const std::string id = parameters.RequiredText("id");
  const std::optional<int64_t> start_ms = parameters.Integer("start_time_ms", 0, INT64_MAX);
  if (!start_ms) return MissingParameter("start_time_ms");
  return Change{"AbortTransaction", "TransactionalId:" + id, absl::StrCat("start_time_ms=", *start_ms),
                [=](Cluster& cluster, Groups&) { return EmptyObjectIfOk(AbortTransaction(cluster, id, *start_ms)); }};
}

absl::StatusOr<Change> ReadBrokerSettings(Parameters& parameters, const Json& body) {
  const std::optional<int32_t> id = ReadBrokerId(parameters);
  std::string detail;
  SYNOD_ASSIGN_OR_RETURN(const SettingChanges settings, ReadSettingChanges(body, &detail));
  return Change{"IncrementalAlterConfigs", "Broker:" + (id ? absl::StrCat(*id) : "(all)"), detail,
                [=](Cluster& cluster, Groups&) { return EmptyObjectIfOk(AlterBrokerSettings(cluster, id, settings)); }};
}

absl::StatusOr<Change> ReadCreateAcl(Parameters& parameters, const Json& /*body*/) {
  return ReadAclChange(parameters, "CreateAcls", CreateAcl);
}

absl::StatusOr<Change> ReadDeleteAcl(Parameters& parameters, const Json& /*body*/) {
  return ReadAclChange(parameters, "DeleteAcls", DeleteAcl);
}

}  // namespace synod::console::topics
