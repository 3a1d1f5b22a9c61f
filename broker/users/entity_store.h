// Changes the settings of users and client ids, in the znodes below /config.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/metadata/image_waits.h"
#include "coordinator/base/executor.h"

namespace synod::broker::users {

using EntityConfig = std::map<std::string, std::string>;

// Of a user or client id that gets settings.
inline constexpr size_t kNameBytesMax = 1024;

// Loop thread only. What the constructor takes outlives it, and the store does not call back once it is gone.
class EntityStore {
 public:
  using Edit = std::function<handlers::EntryResult(EntityConfig*)>;

  EntityStore(const cluster::ClusterImage* image, cluster::Store* store, Executor* loop)
      : image_(image), store_(store), loop_(loop), waits_(loop) {}

  // By the entity's path.
  const std::map<std::string, EntityConfig>& configs() const { return image_->client_configs(); }
  // Reads, edits and writes by compare-and-set; `edit` runs again after a conflict. `done` runs once this broker's
  // image shows the change, or with an error.
  void Alter(const std::string& entity, Edit edit, handlers::Done done);
  void OnImage(const cluster::ImageDelta& delta) { waits_.OnImage(delta); }

 private:
  void Attempt(const std::string& path, int conflicts, Edit edit, handlers::Done done);

  const cluster::ClusterImage* const image_;
  cluster::Store* const store_;
  Executor* const loop_;
  handlers::ImageWaits waits_;
};

}  // namespace synod::broker::users
