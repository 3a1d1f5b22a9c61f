#include "broker/tools/cli/kafka_acls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

using AclBinding = Owned<rd_kafka_AclBinding_t, rd_kafka_AclBinding_destroy>;

// Sends ACLs or filters, which have the same type in librdkafka.
template <typename Send>
absl::StatusOr<KafkaEvent> AskAboutAcls(KafkaClient& client, const std::vector<KafkaAcl>& acls, Send send) {
  const auto text = [](const std::optional<std::string>& value) {
    return value.has_value() ? value->c_str() : nullptr;
  };
  std::vector<AclBinding> owned;
  std::vector<rd_kafka_AclBinding_t*> bindings;
  for (const KafkaAcl& acl : acls) {
    char why[256] = "";
    bindings.push_back(rd_kafka_AclBindingFilter_new(acl.type, text(acl.name), acl.pattern, text(acl.principal),
                                                     text(acl.host), acl.operation, acl.permission, why, sizeof why));
    if (owned.emplace_back(bindings.back()) == nullptr) return absl::InvalidArgumentError(why);
  }
  return client.Ask([&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options,
                        rd_kafka_queue_t* queue) { send(rk, bindings.data(), bindings.size(), options, queue); },
                    KafkaClient::Whom::kAnybody);
}

absl::Status AclStatus(const rd_kafka_error_t* error) {
  if (error == nullptr) return absl::OkStatus();
  if (rd_kafka_error_code(error) == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED)
    return absl::FailedPreconditionError("not authorized: changing ACLs needs the Alter permission on the cluster");
  return {KafkaStatus(rd_kafka_error_code(error), "").code(), rd_kafka_error_string(error)};
}

void AppendAcls(const rd_kafka_AclBinding_t** bindings, size_t count, std::vector<KafkaAcl>* out) {
  const auto text = [](const char* value) { return std::string(value == nullptr ? "" : value); };
  for (size_t i = 0; i < count; ++i) {
    const rd_kafka_AclBinding_t* acl = bindings[i];
    out->push_back({rd_kafka_AclBinding_restype(acl), rd_kafka_AclBinding_resource_pattern_type(acl),
                    text(rd_kafka_AclBinding_name(acl)), text(rd_kafka_AclBinding_principal(acl)),
                    text(rd_kafka_AclBinding_host(acl)), rd_kafka_AclBinding_operation(acl),
                    rd_kafka_AclBinding_permission_type(acl)});
  }
}

// librdkafka drops the error of this response: a caller that is not authorized gets an empty list.
absl::StatusOr<std::vector<KafkaAcl>> DescribeKafkaAcls(KafkaClient& client, const KafkaAcl& filter) {
  const auto event =
      AskAboutAcls(client, {filter},
                   [](rd_kafka_t* rk, rd_kafka_AclBinding_t** filters, size_t, const rd_kafka_AdminOptions_t* options,
                      rd_kafka_queue_t* queue) { rd_kafka_DescribeAcls(rk, filters[0], options, queue); });
  // A broker without an authorizer does not announce the API.
  if (absl::IsFailedPrecondition(event.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat(event.status().message(), "; check that the brokers set authorizer.class.name"));
  }
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto** bindings = rd_kafka_DescribeAcls_result_acls(rd_kafka_event_DescribeAcls_result(event->get()), &count);
  std::vector<KafkaAcl> acls;
  AppendAcls(bindings, count, &acls);
  return acls;
}

// For a caller that sees no ACL at all. If there really is none, it may do everything with the cluster or nothing, so
// another read that needs a permission on the cluster reveals the dropped error.
absl::Status CheckClusterIsReadable(KafkaClient& client) {
  const absl::StatusOr<KafkaCluster> cluster = client.Cluster();
  if (!cluster.ok() || cluster->brokers.empty()) return cluster.status();
  const Owned<rd_kafka_ConfigResource_t, rd_kafka_ConfigResource_destroy> broker(
      rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_BROKER, absl::StrCat(cluster->brokers.front().id).c_str()));
  const auto event = client.Ask(
      [&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
        rd_kafka_ConfigResource_t* all[] = {broker.get()};
        rd_kafka_DescribeConfigs(rk, all, 1, options, queue);
      },
      KafkaClient::Whom::kAnybody);
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto** results =
      rd_kafka_DescribeConfigs_result_resources(rd_kafka_event_DescribeConfigs_result(event->get()), &count);
  if (count == 1 && rd_kafka_ConfigResource_error(results[0]) == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED)
    return absl::FailedPreconditionError("not authorized: listing ACLs needs the Describe permission on the cluster");
  return absl::OkStatus();
}

}  // namespace

std::vector<KafkaAcl> CreateKafkaAcls(KafkaClient& client, const std::vector<KafkaAcl>& acls, absl::Status* status) {
  std::vector<KafkaAcl> created;
  const auto event = AskAboutAcls(client, acls, &rd_kafka_CreateAcls);
  *status = event.status();
  if (!event.ok()) return created;
  size_t count = 0;
  const auto** results = rd_kafka_CreateAcls_result_acls(rd_kafka_event_CreateAcls_result(event->get()), &count);
  for (size_t i = 0; i < count && i < acls.size(); ++i) {
    const absl::Status result = AclStatus(rd_kafka_acl_result_error(results[i]));
    if (result.ok()) created.push_back(acls[i]);
    status->Update(result);
  }
  return created;
}

std::vector<KafkaAcl> DeleteKafkaAcls(KafkaClient& client, const std::vector<KafkaAcl>& filters, absl::Status* status) {
  std::vector<KafkaAcl> deleted;
  const auto event = AskAboutAcls(client, filters, &rd_kafka_DeleteAcls);
  *status = event.status();
  if (!event.ok()) return deleted;
  size_t count = 0;
  const auto** results = rd_kafka_DeleteAcls_result_responses(rd_kafka_event_DeleteAcls_result(event->get()), &count);
  for (size_t i = 0; i < count; ++i) {
    status->Update(AclStatus(rd_kafka_DeleteAcls_result_response_error(results[i])));
    size_t matches = 0;
    const auto** bindings = rd_kafka_DeleteAcls_result_response_matching_acls(results[i], &matches);
    AppendAcls(bindings, matches, &deleted);
  }
  return deleted;
}

absl::StatusOr<std::vector<KafkaAcl>> ListKafkaAcls(KafkaClient& client, const KafkaAcl& filter) {
  auto acls = DescribeKafkaAcls(client, filter);
  if (!acls.ok() || !acls->empty()) return acls;
  const auto all = DescribeKafkaAcls(client, KafkaAcl());
  if (!all.ok()) return all.status();
  if (all->empty()) SYNOD_RETURN_IF_ERROR(CheckClusterIsReadable(client));
  return acls;
}

}  // namespace synod::cli
