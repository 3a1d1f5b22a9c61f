// What the files of a replica's directory show before its log is opened.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::replication {

// The inverse of TopicPartition::ToString; nullopt: no replica has this name.
std::optional<TopicPartition> ParseReplicaName(const std::string& name);

// The id of the topic that the directory belongs to. Empty: there is no directory, or no file in it names a topic. A
// file that cannot be read is an error and never counts as missing.
absl::StatusOr<TopicId> ReadReplicaTopicId(storage::FileSystem* files, const std::string& path);

// Whether the directory has a segment that is not empty.
absl::StatusOr<bool> HoldsRecords(storage::FileSystem* files, const std::string& path);

}  // namespace synod::broker::replication
