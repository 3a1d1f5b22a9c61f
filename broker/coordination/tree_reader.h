// Reads all that the cluster image is made of.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/cluster_image.h"
#include "coordinator/client/client.h"

namespace synod::broker::coordination {

struct TreeContent {
  std::vector<cluster::ZnodeChange> nodes;
  // Every change that is visible in `nodes`, or that took a node away before it could be read, is at most this.
  int64_t newest = 0;
};

// The brokers' own znodes, without those of groups and transactions. `done` runs on the client's thread. The parts are
// read side by side and may show different states, each as of the call or later: what changes meanwhile must be known
// from elsewhere.
void ReadTree(client::Client* client, absl::AnyInvocable<void(client::Result<TreeContent>)> done);

}  // namespace synod::broker::coordination
