#include "tests/sim/brokers/run_parts.h"

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "tests/sim/brokers/memory_below.h"
#include "tests/sim/brokers/synod_below.h"

namespace synod::sim {

std::unique_ptr<EnsembleBelow> MakeBelow(uint64_t seed, World* world) {
  if (seed % 2 == 0) return std::make_unique<SynodBelow>(world);
  return std::make_unique<MemoryBelow>(world);
}

broker::BrokerOptions RandomBrokerOptions(Random* random) {
  broker::BrokerOptions options;
  options.topic_defaults = {{"segment.bytes", absl::StrCat(random->Between(2000, 60000))},
                            {"index.interval.bytes", "512"}};
  options.leader_rebalance_interval = absl::Seconds(3);
  options.replica_lag_time_max = absl::Milliseconds(random->Between(800, 3000));
  options.replica_fetch_wait_max = absl::Milliseconds(300);
  options.replica_fetch_max_bytes = static_cast<int32_t>(random->Between(1000, 100000));
  options.group_initial_rebalance_delay = absl::Milliseconds(100);
  options.group_session_timeout_min = absl::Seconds(1);
  options.retention_check_interval = absl::Milliseconds(random->Between(200, 1000));
  if (random->OneIn(4)) options.features_held_back = {std::string(broker::cluster::kPurgedOffsetFeature)};
  options.high_watermark_checkpoint_interval = absl::Seconds(1);
  options.transaction_sweep_interval = absl::Milliseconds(random->Between(200, 1500));
  if (random->OneIn(4)) options.transactional_id_expiration = absl::Seconds(1);
  options.consumer_groups.session_timeout = {absl::Seconds(2), absl::Seconds(2), absl::Seconds(2)};
  options.consumer_groups.heartbeat_interval = {absl::Milliseconds(200), absl::Milliseconds(200), absl::Seconds(1)};
  options.consumer_groups.assignment_interval.value = absl::Milliseconds(random->Below(3) * 150);
  options.rack_aware_fetch = random->OneIn(2);
  options.log_dir_slow = absl::Milliseconds(random->Between(300, 800));
  if (random->OneIn(10)) options.features_held_back.emplace_back(broker::cluster::kLogDirsFeature);
  options.fetch_session_slots = static_cast<int32_t>(random->Between(2, 16));
  options.fetch_session_partitions = static_cast<int32_t>(random->Between(2, 20));
  options.fetch_session_eviction_age = absl::Milliseconds(random->Between(200, 1500));
  options.scrub_interval = absl::Seconds(random->Below(3) * 5);
  options.peer_timeout = absl::Milliseconds(random->Between(1500, 3000));
  options.removes_silent_followers = random->OneIn(2);
  return options;
}

void FailOnViolation(const RunParts& parts) {
  parts.loop->Fail(parts.judge->violation());
  parts.loop->Fail(parts.truth->violation());
  parts.loop->Fail(parts.below->Violation());
  for (const auto& each : *parts.brokers) {
    if (each->fatal().has_value()) parts.loop->Fail(*each->fatal());
  }
}

}  // namespace synod::sim
