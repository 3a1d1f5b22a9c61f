// What the handlers of records work with.
#pragma once

#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/cluster/topic_config.h"
#include "broker/model/options.h"
#include "broker/replication/replicas.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::broker::handlers {

// None is null; all outlive the handlers.
struct DataParts {
  const BrokerOptions* options = nullptr;
  const cluster::ClusterImage* image = nullptr;
  const cluster::TopicConfig* config = nullptr;
  cluster::Store* store = nullptr;
  replication::Replicas* replicas = nullptr;
  Executor* loop = nullptr;
  Executor* disk_reads = nullptr;  // a thread that may wait for the disk
  Random* random = nullptr;
  const Clock* clock = nullptr;
  std::vector<Executor*> validation = {};  // threads that read large and compressed batches
};

}  // namespace synod::broker::handlers
