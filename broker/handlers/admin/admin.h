// Metadata and administration of one broker: everything that clients ask about the cluster and want of it, rather than
// of one partition or group.
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/cluster/topic_config.h"
#include "broker/handlers/admin/configs/configs.h"
#include "broker/handlers/admin/topics/elections.h"
#include "broker/handlers/admin/topics/reassignment.h"
#include "broker/handlers/admin/topics/topics.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/dispatch/request_allowance.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/handlers/metadata/image_waits.h"
#include "broker/handlers/metadata/metadata.h"
#include "broker/model/options.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::broker::handlers {

// Loop thread only. What the constructor takes outlives it, and `store` calls nobody back once it is gone.
class Admin {
 public:
  Admin(const BrokerOptions* options, const cluster::ClusterImage* image, cluster::Store* store, Executor* executor,
        Random random)
      : config_(options, image), waits_(executor), random_(random), parts_{options, image,    &config_, store,
                                                                           &waits_, executor, &random_} {}
  Admin(const Admin&) = delete;

  // Puts all of this into the table of handlers, which must not outlive it.
  void Serve(Dispatch* dispatch, CoordinatedCounts counts = {});
  // After every change of the image, once the parts that serve the data know of it: then answers go out that waited for
  // it.
  void OnImage(const cluster::ImageDelta& delta) {
    metadata.OnImage();
    waits_.OnImage(delta);
  }
  const AdminParts& parts() const { return parts_; }

 private:
  cluster::TopicConfig config_;
  ImageWaits waits_;
  Random random_;
  const AdminParts parts_;

 public:
  Metadata metadata{parts_};
  Topics topics{parts_};
  Configs configs{parts_};
  Elections elections{parts_};
  Reassignments reassignments{parts_};
};

}  // namespace synod::broker::handlers
