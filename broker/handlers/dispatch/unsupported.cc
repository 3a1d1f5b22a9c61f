#include "broker/handlers/dispatch/unsupported.h"

#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "broker/cluster/features.h"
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

template <typename Response>
Response Refusal(const UnsupportedFeature& feature) {
  Response response;
  response.error_code = Code(feature.error);
  if constexpr (requires { response.error_message; }) response.error_message = feature.message;
  return response;
}

template <typename Request>
void ServeRefusal(Dispatch* dispatch, const UnsupportedFeature& feature) {
  constexpr VersionRange kVersions = {Request::kMinVersion, Request::kMaxVersion};
  dispatch->Serve<Request>(kVersions, [feature, logged = false](const RequestInfo& info, const Request&,
                                                                Respond<typename Request::Response> respond) mutable {
    // Some clients show only the error code. Once is enough: monitoring tools ask again and again.
    if (!std::exchange(logged, true))
      SLOG_WARN("rejected {} from {}: {}", Request::kName, info.client_host, feature.message);
    respond(Refusal<typename Request::Response>(feature));
  });
}

// Bindings replace the name, and most of them keep "rdkafka" in the name or the version.
bool IsLibrdkafka(const RequestInfo& info) {
  return absl::StrContains(info.client_software, "rdkafka") ||
         absl::StartsWith(info.client_software, "confluent-kafka");
}

}  // namespace

void ServeUnsupported(Dispatch* dispatch) {
  // Announced, because clients that miss them in ApiVersions wait in silence or blame the broker's age.
  ServeRefusal<protocol::SaslHandshakeRequest>(dispatch, kSaslFeature);
  ServeRefusal<protocol::SaslAuthenticateRequest>(dispatch, kSaslFeature);
  dispatch->Serve<protocol::DescribeDelegationTokenRequest>(
      {1, 3},
      [](const RequestInfo&, const auto&, Respond<protocol::DescribeDelegationTokenResponse> respond) { respond({}); });
}

bool OffersTransactions(const cluster::ClusterImage& image) {
  return cluster::IsInForce(image, cluster::kTransactionsFeature) ||
         cluster::FeaturesToEnable(image).contains(cluster::kTransactionsFeature);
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
