#include "broker/handlers/unsupported.h"

#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "broker/model/error_code.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

struct UnsupportedFeature {
  ErrorCode error;
  const char* message;
};

constexpr UnsupportedFeature kSaslFeature = {ErrorCode::kUnsupportedSaslMechanism,
                                             "this listener does not use SASL: check the port and security.protocol"};
constexpr UnsupportedFeature kScramFeature = {ErrorCode::kUnsupportedVersion,
                                              "Synod does not support SASL, and stores no SCRAM credentials"};
constexpr UnsupportedFeature kQuotaFeature = {ErrorCode::kUnsupportedVersion, "Synod does not support client quotas"};
// On UNSUPPORTED_VERSION franz-go falls back to the classic protocol.
constexpr UnsupportedFeature kConsumerProtocolFeature = {
    ErrorCode::kUnsupportedVersion, "Synod does not support group.protocol=consumer: set group.protocol=classic"};
constexpr UnsupportedFeature kShareGroupFeature = {ErrorCode::kUnsupportedVersion,
                                                   "Synod does not support share groups: use a consumer group"};

template <typename Result>
Result Refusal(const UnsupportedFeature& feature) {
  Result result;
  result.error_code = Code(feature.error);
  if constexpr (requires { result.error_message; }) result.error_message = feature.message;
  return result;
}

// Most responses have an error of their own. The overloads are for those that have one for each entry.
template <typename Request>
typename Request::Response RefusalOf(const Request& /*request*/, const UnsupportedFeature& feature) {
  return Refusal<typename Request::Response>(feature);
}

protocol::AlterClientQuotasResponse RefusalOf(const protocol::AlterClientQuotasRequest& request,
                                              const UnsupportedFeature& feature) {
  protocol::AlterClientQuotasResponse response;
  for (const auto& entry : request.entries) {
    response.entries.push_back(Refusal<protocol::AlterClientQuotasResponse::Entries>(feature));
    for (const auto& entity : entry.entity)
      response.entries.back().entity.push_back({entity.entity_type, entity.entity_name});
  }
  return response;
}

protocol::AlterUserScramCredentialsResponse RefusalOf(const protocol::AlterUserScramCredentialsRequest& request,
                                                      const UnsupportedFeature& feature) {
  std::set<std::string> users;
  for (const auto& deletion : request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) users.insert(upsertion.name);
  protocol::AlterUserScramCredentialsResponse response;
  for (const std::string& user : users) response.results.push_back({user, Code(feature.error), feature.message});
  return response;
}

enum class Announce : uint8_t { kNo, kYes };

template <typename Request>
void ServeRefusal(Dispatch* dispatch, const UnsupportedFeature& feature, Announce announce) {
  constexpr VersionRange kVersions = {Request::kMinVersion, Request::kMaxVersion};
  dispatch->Serve<Request>(kVersions, [feature, logged = false](const RequestInfo& info, const Request& request,
                                                                Respond<typename Request::Response> respond) mutable {
    // Some clients show only the error code. Once is enough: monitoring tools ask again and again.
    if (!std::exchange(logged, true))
      SLOG_WARN("rejected {} from {}: {}", Request::kName, info.client_host, feature.message);
    respond(RefusalOf(request, feature));
  });
  if (announce == Announce::kNo) dispatch->Hide(Request::kKey);
}

// Bindings replace the name, and most of them keep "rdkafka" in the name or the version.
bool IsLibrdkafka(const RequestInfo& info) {
  return absl::StrContains(info.client_software, "rdkafka") ||
         absl::StartsWith(info.client_software, "confluent-kafka");
}

}  // namespace

void ServeUnsupported(Dispatch* dispatch) {
  // Announced, because clients that miss them in ApiVersions wait in silence or blame the broker's age.
  ServeRefusal<protocol::ConsumerGroupHeartbeatRequest>(dispatch, kConsumerProtocolFeature, Announce::kYes);
  ServeRefusal<protocol::ShareGroupHeartbeatRequest>(dispatch, kShareGroupFeature, Announce::kYes);
  ServeRefusal<protocol::SaslHandshakeRequest>(dispatch, kSaslFeature, Announce::kYes);
  ServeRefusal<protocol::SaslAuthenticateRequest>(dispatch, kSaslFeature, Announce::kYes);
  // Not announced, so that tools can detect their absence. Older releases of sarama send them without looking.
  ServeRefusal<protocol::DescribeClientQuotasRequest>(dispatch, kQuotaFeature, Announce::kNo);
  ServeRefusal<protocol::AlterClientQuotasRequest>(dispatch, kQuotaFeature, Announce::kNo);
  ServeRefusal<protocol::DescribeUserScramCredentialsRequest>(dispatch, kScramFeature, Announce::kNo);
  ServeRefusal<protocol::AlterUserScramCredentialsRequest>(dispatch, kScramFeature, Announce::kNo);
}

bool RefusesTransactionsAtLookup(const RequestInfo& find_coordinator) {
  constexpr int16_t kFirstVersionOfJavaAndFranzGoOnly = 4;
  return find_coordinator.version >= kFirstVersionOfJavaAndFranzGoOnly && !IsLibrdkafka(find_coordinator) &&
         !absl::StartsWith(find_coordinator.client_software, "sarama");
}

// librdkafka retries on every error of the protocol except those about authorization, fencing and the timeout, all of
// which would mislead. It takes the code as it comes, so it is sent its own RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE:
// "Required feature not supported by broker", which is fatal.
int16_t TransactionsErrorCode(const RequestInfo& init_producer_id) {
  constexpr int16_t kLibrdkafkaUnsupportedFeature = -165;
  return IsLibrdkafka(init_producer_id) ? kLibrdkafkaUnsupportedFeature : Code(ErrorCode::kUnsupportedVersion);
}

}  // namespace synod::broker::handlers
