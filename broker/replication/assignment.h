// What the leader of a partition learns from the image and from its own broker, besides the partition's state.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::replication {

using Registrations = std::map<BrokerId, Registration>;

// The brokers that may hold the partition, as the image shows them now.
struct Assignment {
  std::vector<BrokerId> replicas;   // in order of preference
  Registrations registered;         // of `replicas`, and of members of the in-sync set: those that are registered now
  std::vector<BrokerId> leaving;    // of those: they stay in sync while they are, but do not join any more
  int32_t min_insync_replicas = 1;  // effective: never more than there are replicas
  // False: this epoch is not yet in the journal on the disk, so neither high watermark nor in-sync set may move (K10).
  bool journaled = true;
  std::vector<BrokerId> slow = {};  // whose log directory is slow (B23)
  bool compares_logs = false;       // the feature is in force, so a state with one member says where it began (B26)
  bool linked = false;              // only a link writes to the partition
  bool agrees_start = false;        // the feature is in force, so the state says where the log starts (B39)
  bool end_in_doubt = false;        // the leader's log may have been longer (B47)
  bool replaceable = false;         // the leader is isolated and the sole member, and an eligible replica is not (B50)
};

}  // namespace synod::broker::replication
