#include "tests/sim/brokers/durability_checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/replication/replica_start.h"

namespace synod::sim {

std::string DurabilityChecker::Check(broker::replication::Replicas* replicas, bool faulty) {
  std::string wrong;
  ++checks_;
  replicas->ForEach([&](const broker::replication::Partition* partition) {
    const broker::log::PartitionLog& log = *partition->log();
    Seen& seen = seen_[{partition->topic_id(), partition->name().partition}];
    const bool reopened = seen.check + 1 != checks_;
    const int64_t end = log.end_offset();
    const int64_t synced = std::min(log.synced_offset(), partition->own_offset());  // what it may report (B6)
    // An empty log may be a new one, after a reassignment. It begins at the agreed start, as does one that ends below.
    const bool empty = end == 0 || (end == log.start_offset() && end == partition->start().offset());
    if (reopened && seen.certain && !empty && log.damaged_from() < 0 && (end < seen.synced || end > seen.end)) {
      wrong = absl::StrCat(partition->name().ToString(), " was opened with end offset ", end, ", but had synced ",
                           seen.synced, " of ", seen.end, " (B29)");
    }
    const bool rewritten = !reopened && partition->rewrites() != seen.rewrites;
    const bool interrupted = faulty && rewritten;
    const bool certain = !interrupted && (seen.certain || (!reopened && synced > seen.synced));
    // A reopened log counts only its checkpoint as synced, but a second crash must not take the rest.
    const int64_t kept = seen.certain && !rewritten ? std::min(seen.synced, end) : 0;
    seen = {std::max(synced, kept), end, partition->rewrites(), checks_, certain, std::max(seen.highest_end, end)};
  });
  return wrong;
}

void DurabilityChecker::OnTampered() {
  for (auto& [replica, seen] : seen_) seen = {.highest_end = seen.highest_end};
}

int64_t DurabilityChecker::HighestEnd(const broker::TopicId& topic, int32_t index) const {
  const auto found = seen_.find({topic, index});
  return found == seen_.end() ? 0 : found->second.highest_end;
}

}  // namespace synod::sim
