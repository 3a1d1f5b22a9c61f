// What the handlers of metadata and administration work with.
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/cluster/topic_config.h"
#include "broker/handlers/metadata/image_waits.h"
#include "broker/model/options.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::broker::handlers {

// None is null; all outlive the handlers. The store's callbacks go to handlers: neither runs once the other is gone.
struct AdminParts {
  const BrokerOptions* options = nullptr;
  const cluster::ClusterImage* image = nullptr;
  const cluster::TopicConfig* config = nullptr;
  cluster::Store* store = nullptr;
  ImageWaits* waits = nullptr;
  Executor* executor = nullptr;
  Random* random = nullptr;
};

}  // namespace synod::broker::handlers
