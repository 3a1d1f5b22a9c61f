// The member "disks" of a broker's registration, and what it means for partitions (B23).
#pragma once

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/znode_json.h"

namespace synod::broker::cluster {

Json EncodeDiskReport(const DiskReport& report);
// Leaves out what it cannot read, so that the broker still counts as registered.
DiskReport DecodeDiskReport(const Parsed& json);

// The median of the sync times that the brokers other than `self` report, or the higher of two. Infinite without any.
absl::Duration UsualSyncTime(const std::map<BrokerId, BrokerInfo>& brokers, BrokerId self);

// The part of the image that derives PartitionInfo::slow and PartitionInfo::offline.
class DiskReports {
 public:
  // Updates the partitions that the broker's old or new report names.
  void Set(BrokerId broker, const DiskReport& report, std::map<std::string, TopicInfo>* topics, ImageDelta* delta);
  // Returns whether the partition has changed.
  bool Apply(const TopicId& topic, int32_t index, PartitionInfo* partition) const;

 private:
  std::map<BrokerId, DiskReport> reports_;  // none is empty
};

}  // namespace synod::broker::cluster
