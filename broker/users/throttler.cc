#include "broker/users/throttler.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/access/principal.h"

namespace synod::broker::users {
namespace {

std::optional<Quota> QuotaOf(const QuotaTable& table, const handlers::RequestInfo& info) {
  if (table.empty()) return std::nullopt;
  std::string_view user = info.principal;
  if (user.starts_with(access::kUserPrefix)) user.remove_prefix(access::kUserPrefix.size());
  return table.Find(user, info.client_id);
}

size_t RecordBytes(const protocol::FetchResponse& response) {
  size_t bytes = 0;
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) bytes += partition.records ? partition.records->size() : 0;
  }
  return bytes;
}

// A muted connection stays open even if its client has given up and reconnected, so without a limit a client far over
// its quota would use up the broker's connections. Kafka closes it after connections.max.idle.ms, which has this
// default.
constexpr absl::Duration kThrottleMax = absl::Minutes(10);

// Zero if the client is within its quota.
int32_t ThrottleMs(Throttler::Direction* direction, const Quota& quota, absl::Duration now) {
  const absl::Duration delay = std::min(direction->meters.Delay(quota.meter, quota.rate, now), kThrottleMax);
  const int64_t ms = absl::ToInt64Milliseconds(absl::Ceil(delay, absl::Milliseconds(1)));
  direction->throttled_responses += ms > 0 ? 1 : 0;
  direction->throttled_ms += static_cast<uint64_t>(ms);
  return static_cast<int32_t>(ms);
}

}  // namespace

void Throttler::Configure(const auth::KafkaEntity& entity, const std::map<std::string, std::string>& config) {
  const auto rate = [&](const char* key) {
    const auto value = config.find(key);
    return value == config.end() ? std::nullopt : auth::ParseByteRate(value->second);
  };
  produce_.quotas.Set(entity, rate(auth::kProducerByteRate));
  fetch_.quotas.Set(entity, rate(auth::kConsumerByteRate));
}

template <typename Response, typename BytesOf>
void Throttler::Meter(Direction* direction, const Quota& quota, BytesOf bytes_of,
                      handlers::Respond<Response>* respond) {
  *respond = [this, direction, quota, bytes_of, next = std::move(*respond)](const Response& response) mutable {
    const absl::Duration now = clock_->Monotonic();
    if (const size_t bytes = bytes_of(response); bytes > 0)
      direction->meters.Charge(quota.meter, static_cast<int64_t>(bytes), now);
    const int32_t ms = ThrottleMs(direction, quota, now);
    if (ms == 0) return next(response);
    Response throttled = response;
    throttled.throttle_time_ms = ms;
    next(throttled);
  };
}

void Throttler::MeterProduce(const handlers::RequestInfo& info, handlers::Respond<protocol::ProduceResponse>* respond) {
  const std::optional<Quota> quota = QuotaOf(produce_.quotas, info);
  if (!quota) return;
  const auto request_bytes = [bytes = info.request_bytes](const protocol::ProduceResponse&) { return bytes; };
  Meter(&produce_, *quota, request_bytes, respond);
}

bool Throttler::MeterFetch(const handlers::RequestInfo& info, protocol::FetchRequest* request,
                           handlers::Respond<protocol::FetchResponse>* respond) {
  if (request->replica_state.has_value() && request->replica_state->replica_id >= 0) return true;
  const std::optional<Quota> quota = QuotaOf(fetch_.quotas, info);
  if (!quota) return true;
  // Otherwise every new connection would get records, however far the client is over its quota.
  if (const int32_t ms = ThrottleMs(&fetch_, *quota, clock_->Monotonic()); ms > 0) {
    protocol::FetchResponse empty;
    empty.throttle_time_ms = ms;
    (*respond)(empty);
    return false;
  }
  const double burst = std::max(fetch_.meters.Burst(quota->rate), 1.0);
  if (burst < request->max_bytes) request->max_bytes = static_cast<int32_t>(burst);
  Meter(&fetch_, *quota, &RecordBytes, respond);
  return true;
}

}  // namespace synod::broker::users
