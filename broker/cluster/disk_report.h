// The member "disks" of a broker's registration (B23).
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/znode_json.h"

namespace synod::broker::cluster {

Json EncodeDiskReport(const DiskReport& report);
// Leaves out what it cannot read, so that the broker still counts as registered.
DiskReport DecodeDiskReport(const Parsed& json);

}  // namespace synod::broker::cluster
