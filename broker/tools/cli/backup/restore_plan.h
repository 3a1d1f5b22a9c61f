// What `synod topic restore` will do: which copy of each topic it takes, and what the new topic looks like.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/cluster/link_znodes.h"
#include "broker/tools/cli/backup/store_options.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/cluster_znodes.h"
#include "broker/tools/client/configs.h"

namespace synod::cli {

struct TopicRestoreOptions : StoreOptions {
  std::vector<std::string> topics;
  std::string as;
  int32_t replication_factor = 0;  // 0: as in the backup
  bool groups = false, keep_retention = false, skip_existing = false, execute = false;
};

struct RestoredTopic {
  std::string source, name;  // in the backup, and in the cluster
  int64_t point_ms = 0;
  broker::TopicId restore_id;  // tells this restore of it from any other
  topic_backup::TopicCopy copy;
  int32_t replicas = 0;
  kafka::SettingValues settings;
  kafka::SettingValues lifted;  // the retention that `settings` turn off
  bool resumed = false;         // an interrupted restore has created it
};

struct RestorePlan {
  std::vector<RestoredTopic> topics;
  std::vector<std::string> warnings;
};

// It changes nothing. `brokers` has the metadata of all topics.
absl::StatusOr<RestorePlan> PlanRestore(const TopicRestoreOptions& options, stores::ObjectStore* store,
                                        const BrokerConnections& brokers, ClusterZnodes& znodes);

}  // namespace synod::cli
