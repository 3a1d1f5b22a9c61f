// Connects backup::Source to a server's node and disk.
#pragma once

#include <functional>
#include <memory>

#include "coordinator/raft/node/node.h"
#include "coordinator/runtime/process/worker_thread.h"
#include "coordinator/server/backup/source.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/disk.h"
#include "coordinator/server/frontdoor/admin/http_server.h"

namespace synod::server {

// The source with its own thread, so that a backup never delays a snapshot transfer to a peer. The arguments outlive
// it.
class BackupSource {
 public:
  BackupSource(const ServerConfig& config, Executor* loop, const Clock* clock, node::Node* node, Disk* disk,
               std::function<bool()> disk_low);

  backup::Source* get() { return source_.get(); }
  // Any thread.
  frontdoor::BackupMetrics Metrics() const;

 private:
  process::WorkerThread worker_;
  std::unique_ptr<backup::Source> source_;
};

}  // namespace synod::server
