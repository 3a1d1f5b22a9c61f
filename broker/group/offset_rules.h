// What links and `synod topic undelete` may do with a group's committed offsets.
#pragma once

#include <string>

#include "broker/cluster/store.h"
#include "broker/group/offsets.h"
#include "broker/group/requests.h"

namespace synod::broker::group {

// The write that keeps the group's offsets of a deleted topic (B35).
cluster::Write KeepOffsets(const std::string& group, const Offsets& offsets, const std::string& topic);

// kOperationNotAttempted if the partition has a committed or pending offset.
ErrorCode CheckAbsent(const Offsets& offsets, const TopicPartition& name);

// Whether a link may write this offset (C6). By writing an equal one of unknown origin, it makes that its own.
bool TakesCopy(const Offsets& offsets, const std::string& topic, const Commit::Partition& copy);

}  // namespace synod::broker::group
