// The users and client ids of a broker: keeps SCRAM credentials and quotas in step with the cluster image, and serves
// the four requests that manage them.
#pragma once

#include <string>
#include <string_view>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/model/options.h"
#include "broker/users/entity_store.h"
#include "broker/users/quota_window.h"
#include "broker/users/throttler.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::auth {
class ScramUsers;
}  // namespace synod::auth

namespace synod::broker::users {

// Loop thread only.
class Users {
 public:
  // All outlive it.
  struct Parts {
    const cluster::ClusterImage* image = nullptr;
    cluster::Store* store = nullptr;
    Executor* loop = nullptr;
    const Clock* clock = nullptr;
    auth::ScramUsers* scram_users = nullptr;  // filled from the image; may be null
    QuotaWindow quota_window;
    const BrokerOptions* options = nullptr;
  };
  Users(const Parts& parts, handlers::Dispatch* dispatch);
  Users(const Users&) = delete;

  void OnImage(const cluster::ImageDelta& delta);
  Throttler* throttler() { return &throttler_; }
  const Throttler& throttler() const { return throttler_; }

 private:
  bool IsBroker(const handlers::Client& client, std::string_view client_id) const;
  void Load(const std::string& path);
  void CreateDecoyKeyIfMissing();

  const Parts parts_;
  EntityStore entities_;
  Throttler throttler_;
  bool creating_decoy_key_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::users
