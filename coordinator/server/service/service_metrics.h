// The counters and latencies of the service.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/server/service/service.h"
#include "coordinator/server/service/status.h"

namespace synod::service {

// Holds the cumulative fields of ServiceStats. The gauges are read from their owners by StatusReporter.
class ServiceMetrics {
 public:
  // `on_slow` may be empty.
  ServiceMetrics(absl::Duration slow_after, std::function<void(const SlowOperation&)> on_slow)
      : slow_after_(slow_after), on_slow_(std::move(on_slow)) {}

  ServiceStats& counters() { return counters_; }
  const ServiceStats& counters() const { return counters_; }

  // `session` is 0 for a unary call.
  void RecordReply(const Reply& reply, bool write, absl::Duration latency, std::string_view path, SessionId session) {
    ++counters_.packets_sent;
    (write ? counters_.write_latency : counters_.read_latency).Add(latency);
    if (latency >= slow_after_ && on_slow_) on_slow_({OperationName(reply.operation), path, latency, session});
  }
  void RecordNotification(NotificationType type);
  void RecordProposal(uint64_t bytes, bool leading);
  // Resets what the four-letter command srst resets.
  void Reset();

 private:
  const absl::Duration slow_after_;
  const std::function<void(const SlowOperation&)> on_slow_;
  ServiceStats counters_;
};

}  // namespace synod::service
