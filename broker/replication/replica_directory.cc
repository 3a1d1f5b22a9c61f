#include "broker/replication/replica_directory.h"

#include <memory>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/log/recovery.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {

std::optional<TopicPartition> ParseReplicaName(const std::string& name) {
  const size_t dash = name.rfind('-');
  if (dash == std::string::npos || dash == 0) return std::nullopt;
  TopicPartition replica{name.substr(0, dash), 0};
  if (!absl::SimpleAtoi(name.substr(dash + 1), &replica.partition) || replica.ToString() != name) return std::nullopt;
  return replica;
}

absl::StatusOr<TopicId> ReadReplicaTopicId(storage::FileSystem* files, const std::string& path) {
  if (!files->IsDirectory(path)) return TopicId{};
  return log::StoredTopic(files, path);
}

absl::StatusOr<bool> HoldsRecords(storage::FileSystem* files, const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(path));
  for (const std::string& name : names) {
    if (!name.ends_with(".log") && !name.ends_with(log::kSwapSuffix)) continue;
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                           files->Open(absl::StrCat(path, "/", name), storage::OpenMode::kRead));
    SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    if (bytes > 0) return true;
  }
  return false;
}

}  // namespace synod::broker::replication
