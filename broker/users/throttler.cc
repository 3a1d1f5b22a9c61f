#include "broker/users/throttler.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/access/principal.h"
#include "broker/users/quota_keys.h"

namespace synod::broker::users {
namespace {

std::optional<Quota> QuotaOf(const QuotaTable& table, std::string_view user, std::string_view client_id) {
  if (table.empty()) return std::nullopt;
  if (user.starts_with(access::kUserPrefix)) user.remove_prefix(access::kUserPrefix.size());
  return table.Find(user, client_id);
}

template <typename Response>
size_t RecordBytes(const Response& response) {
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

// Returns the delay as a throttle time.
int32_t CountThrottle(Throttler::Direction* direction, absl::Duration delay) {
  const int64_t ms = absl::ToInt64Milliseconds(absl::Ceil(std::min(delay, kThrottleMax), absl::Milliseconds(1)));
  direction->throttled_responses += ms > 0 ? 1 : 0;
  direction->throttled_ms += static_cast<uint64_t>(ms);
  return static_cast<int32_t>(ms);
}

// Zero if the client is within its quota.
int32_t ThrottleMs(Throttler::Direction* direction, const Quota& quota, absl::Duration now) {
  return CountThrottle(direction, direction->meters.Delay(quota.meter, quota.rate, now));
}

}  // namespace

class Throttler::MeteredRequest final : public handlers::RequestQuota {
 public:
  MeteredRequest(Throttler* throttler, std::optional<Quota> time, std::optional<Quota> mutations)
      : throttler_(*throttler), time_(time), mutations_(mutations) {}

  void BeginWork() override {
    if (depth_++ == 0) charged_until_ = Now();
  }
  void EndWork() override {
    ChargeTime();
    --depth_;
  }

  // KIP-599: a client that is not in debt gets its change, however large.
  bool ChargeMutations(size_t partitions, bool may_refuse) override {
    if (!mutations_) return true;
    const std::string key = std::to_string(mutations_->meter);
    const absl::Duration now = Now();
    const auto debt = [&] { return throttler_.mutations_.Delay(key, mutations_->rate, 0, now); };
    const bool refused = may_refuse && debt() > absl::ZeroDuration();
    if (!refused) throttler_.mutations_.Take(key, mutations_->rate, static_cast<double>(partitions), now);
    if (refused || !may_refuse) throttled_until_ = now + debt();
    return !refused;
  }

  int32_t ThrottleMs() override {
    constexpr double kNanosPerPercent = 1e7;
    ChargeTime();
    absl::Duration delay;
    if (time_) delay = throttler_.requests_.meters.Delay(time_->meter, time_->rate * kNanosPerPercent, Now());
    // As in Kafka, so that one stall of the broker does not silence a client for long.
    delay = std::min(delay, throttler_.request_throttle_max_);
    return CountThrottle(&throttler_.requests_, std::max(delay, throttled_until_ - Now()));
  }

 private:
  absl::Duration Now() const { return throttler_.clock_->Monotonic(); }
  void ChargeTime() {
    if (!time_ || depth_ == 0) return;
    const absl::Duration now = Now();
    throttler_.requests_.meters.Charge(time_->meter, absl::ToInt64Nanoseconds(now - std::exchange(charged_until_, now)),
                                       now);
  }

  Throttler& throttler_;
  const std::optional<Quota> time_;
  const std::optional<Quota> mutations_;
  int depth_ = 0;
  absl::Duration charged_until_;
  absl::Duration throttled_until_;  // for mutations
};

std::shared_ptr<handlers::RequestQuota> Throttler::QuotaOfRequest(std::string_view principal,
                                                                  std::string_view client_id) {
  const std::optional<Quota> time = QuotaOf(requests_.quotas, principal, client_id);
  const std::optional<Quota> mutations = QuotaOf(mutation_quotas_, principal, client_id);
  return time || mutations ? std::make_shared<MeteredRequest>(this, time, mutations) : nullptr;
}

void Throttler::Configure(const auth::KafkaEntity& entity, const std::map<std::string, std::string>& config) {
  const auto rate = [&](const char* key) {
    const auto value = config.find(key);
    return value == config.end() ? std::nullopt : auth::ParseByteRate(value->second);
  };
  produce_.quotas.Set(entity, rate(auth::kProducerByteRate));
  fetch_.quotas.Set(entity, rate(auth::kConsumerByteRate));
  requests_.quotas.Set(entity, rate(kRequestPercentage));
  mutation_quotas_.Set(entity, rate(kMutationRate));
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
  const std::optional<Quota> quota = QuotaOf(produce_.quotas, info.principal, info.client_id);
  if (!quota) return;
  const auto request_bytes = [bytes = info.request_bytes](const protocol::ProduceResponse&) { return bytes; };
  Meter(&produce_, *quota, request_bytes, respond);
}

template <typename Request>
bool Throttler::MeterRecords(const handlers::RequestInfo& info, Request* request,
                             handlers::Respond<typename Request::Response>* respond) {
  using Response = typename Request::Response;
  const std::optional<Quota> quota = QuotaOf(fetch_.quotas, info.principal, info.client_id);
  if (!quota) return true;
  // Otherwise every new connection would get records, however far the client is over its quota.
  if (const int32_t ms = ThrottleMs(&fetch_, *quota, clock_->Monotonic()); ms > 0) {
    *respond = [ms, next = std::move(*respond)](Response empty) mutable {
      empty.throttle_time_ms = ms;
      next(empty);
    };
    return false;
  }
  const double burst = std::max(fetch_.meters.Burst(quota->rate), 1.0);
  if (burst < request->max_bytes) request->max_bytes = static_cast<int32_t>(burst);
  Meter(&fetch_, *quota, &RecordBytes<Response>, respond);
  return true;
}

bool Throttler::MeterFetch(const handlers::RequestInfo& info, protocol::FetchRequest* request,
                           handlers::Respond<protocol::FetchResponse>* respond) {
  if (request->replica_state.has_value() && request->replica_state->replica_id >= 0) return true;
  return MeterRecords(info, request, respond);
}

void Throttler::MeterShareFetch(const handlers::RequestInfo& info, protocol::ShareFetchRequest* request,
                                handlers::Respond<protocol::ShareFetchResponse>* respond) {
  if (!MeterRecords(info, request, respond)) request->max_records = 0;
}

}  // namespace synod::broker::users
