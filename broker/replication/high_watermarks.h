// The high watermarks of the last run, so that consumers see after a restart what they saw before it.
//
// The file `high-watermarks` in the log directory, text: "1", then per partition a line `topic-id partition offset`,
// then the CRC-32C of all that in hexadecimal. It is a hint that costs no sync: a file that a power cut left torn is
// taken for none, and followers raise the mark anew.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "broker/model/ids.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::replication {

// By the id of the topic: one deleted and created again starts from nothing.
using HighWatermarks = std::map<std::pair<TopicId, int32_t>, int64_t>;

absl::Status WriteHighWatermarks(storage::FileSystem* files, const std::string& log_dir, const HighWatermarks& marks);
// Empty if there is no such file or it is damaged.
HighWatermarks ReadHighWatermarks(storage::FileSystem* files, const std::string& log_dir);

// The same format, for other offsets of a directory's replicas.
std::string EncodeOffsets(const HighWatermarks& offsets);
HighWatermarks ReadOffsets(storage::FileSystem* files, const std::string& path);

}  // namespace synod::broker::replication
