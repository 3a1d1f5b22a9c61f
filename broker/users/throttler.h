// Enforces the quotas of users and client ids. A client over its quota is told so in throttle_time_ms, and its
// connection is muted for that long (KIP-219).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "broker/handlers/dispatch/handler.h"
#include "broker/model/token_buckets.h"
#include "broker/protocol/messages.h"
#include "broker/users/quota_table.h"
#include "broker/users/quota_window.h"
#include "broker/users/rate_meters.h"
#include "coordinator/base/clock.h"

namespace synod::broker::users {

// Loop thread only. A request without a quota passes untouched.
class Throttler {
 public:
  // Of one direction.
  struct Direction {
    explicit Direction(QuotaWindow window) : meters(window, kMetersMax) {}

    QuotaTable quotas;
    RateMeters meters;
    uint64_t throttled_responses = 0;
    uint64_t throttled_ms = 0;
  };
  static constexpr size_t kMetersMax = 50'000;

  Throttler(const Clock* clock, QuotaWindow window)
      : clock_(clock),
        request_throttle_max_(window.sample),
        produce_(window),
        fetch_(window),
        requests_(window),
        mutations_(window.mutation_sample * window.mutation_samples) {}

  // Takes the quotas among an entity's settings.
  void Configure(const auth::KafkaEntity& entity, const std::map<std::string, std::string>& config);

  // Makes `respond` charge the request.
  void MeterProduce(const handlers::RequestInfo& info, handlers::Respond<protocol::ProduceResponse>* respond);
  // Makes `respond` charge the records, and limits the request to one window's bytes. False: the client is over its
  // quota already, and must be answered without records; `respond` adds the delay. Followers are exempt.
  bool MeterFetch(const handlers::RequestInfo& info, protocol::FetchRequest* request,
                  handlers::Respond<protocol::FetchResponse>* respond);
  // The same for a share group. Over the quota, the request is changed so that it only acknowledges.
  void MeterShareFetch(const handlers::RequestInfo& info, protocol::ShareFetchRequest* request,
                       handlers::Respond<protocol::ShareFetchResponse>* respond);

  // Null if the client has neither a request_percentage nor a controller_mutation_rate.
  std::shared_ptr<handlers::RequestQuota> QuotaOfRequest(std::string_view principal, std::string_view client_id);

  // Counts the throttling by both of those quotas.
  const Direction& requests() const { return requests_; }
  const Direction& produce() const { return produce_; }
  const Direction& fetch() const { return fetch_; }

 private:
  class MeteredRequest;

  template <typename Response, typename BytesOf>
  void Meter(Direction* direction, const Quota& quota, BytesOf bytes_of, handlers::Respond<Response>* respond);

  template <typename Request>
  bool MeterRecords(const handlers::RequestInfo& info, Request* request,
                    handlers::Respond<typename Request::Response>* respond);

  const Clock* const clock_;
  const absl::Duration request_throttle_max_;
  Direction produce_;
  Direction fetch_;
  Direction requests_;  // its meters count nanoseconds
  QuotaTable mutation_quotas_;
  TokenBuckets mutations_;
};

}  // namespace synod::broker::users
