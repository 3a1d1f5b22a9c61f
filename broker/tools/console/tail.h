// The operation /topic/tail.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "broker/tools/console/cluster.h"
#include "broker/tools/console/record_reader.h"
#include "coordinator/server/console/json.h"

namespace synod::console::topics {

// Follows the end of a topic. It keeps only offsets: of what has arrived since the last poll it reads the latest
// records, and counts the others as skipped.
class Tail {
 public:
  // Finds the current end. NotFound, or an error of Cluster::GetMetadata.
  static absl::StatusOr<Tail> Open(Cluster& cluster, RecordSource source);

  // Writes lines until the client is gone or the topic is deleted. Calls `on_poll` a few times a second.
  void Run(Cluster& cluster, http::BodyWriter& writer, const std::function<void()>& on_poll);

 private:
  struct Arrivals {
    std::vector<Record> records;
    int64_t skipped = 0;
  };
  absl::StatusOr<Arrivals> Poll(Cluster& cluster);

  RecordSource source_;
  std::string topic_id_;
  // By partition; nullopt until a leader has told the end. A partition that is added later starts at 0.
  std::map<int32_t, std::optional<int64_t>> next_;
};

}  // namespace synod::console::topics
