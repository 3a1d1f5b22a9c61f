// Gives the slots of consumer groups to brokers (B8): evenly, and none is moved without need, because its groups wait
// while it moves.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/controller/election.h"
#include "broker/controller/mandate.h"

namespace synod::broker::controller {

// The slots that must change hands, with what is to be written: an owner that is registered otherwise than when it got
// the slot has lost it, one that is leaving gives it up if another broker stays, and so does one with more cut links
// than another (B52). Pure. `now` has all slots; versions stay as they are.
std::map<int32_t, cluster::GroupSlot> ReassignSlots(const std::vector<cluster::GroupSlot>& now, const Brokers& brokers);

// Loop thread only.
class GroupSlots {
 public:
  // Both must outlive it.
  GroupSlots(Mandate* mandate, const cluster::ClusterImage* image);
  // `concerned`: brokers or slots changed.
  void OnImage(bool concerned);

 private:
  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  bool owed_ = false;  // a look at the image
  bool busy_ = false;
  int64_t seen_after_ = 0;  // nothing more is decided until the image has this zxid
};

}  // namespace synod::broker::controller
