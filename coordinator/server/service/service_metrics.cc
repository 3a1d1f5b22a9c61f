#include "coordinator/server/service/service_metrics.h"

#include <algorithm>

namespace synod::service {

void ServiceMetrics::RecordNotification(NotificationType type) {
  ++counters_.notifications;
  ++counters_.packets_sent;
  switch (type) {
    case NotificationType::kCreated:
      ++counters_.created_notifications;
      break;
    case NotificationType::kDeleted:
      ++counters_.deleted_notifications;
      break;
    case NotificationType::kDataChanged:
      ++counters_.changed_notifications;
      break;
    case NotificationType::kChildrenChanged:
      ++counters_.children_notifications;
      break;
    case NotificationType::kEventsLost:
      break;
  }
}

void ServiceMetrics::RecordProposal(uint64_t bytes, bool leading) {
  ++counters_.commands_proposed;
  if (!leading) return;
  counters_.last_proposal_bytes = bytes;
  counters_.max_proposal_bytes = std::max(counters_.max_proposal_bytes, bytes);
  counters_.min_proposal_bytes = counters_.proposals == 0 ? bytes : std::min(counters_.min_proposal_bytes, bytes);
  ++counters_.proposals;
}

void ServiceMetrics::Reset() {
  counters_.packets_received = counters_.packets_sent = 0;
  counters_.read_latency = counters_.write_latency = {};
  counters_.proposals = counters_.last_proposal_bytes = 0;
  counters_.min_proposal_bytes = counters_.max_proposal_bytes = 0;
}

}  // namespace synod::service
