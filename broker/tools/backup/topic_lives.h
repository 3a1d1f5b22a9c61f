// Finds out which restore points have which topics, without reading all of them.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/backup/catalog.h"

namespace synod::topic_backup {

// One topic, from the first point that has a complete copy of it to the last. Both are indexes of the points.
struct Life {
  broker::TopicId id;
  size_t first = 0, last = 0;
};

struct TopicLives {
  std::map<std::string, std::vector<Life>> by_name;  // sorted by `last`
  std::map<size_t, absl::Status> damaged;            // of the points that were read
  std::map<size_t, std::string> origins;             // the cluster and ensemble, at each point where they change
};

// For the topics `names`, or for all if that is empty. It bisects: between two points of one writer that have the same
// topics and the same next series, no topic with records has come and gone. So it can miss a topic that never had a
// record, unless it finds none of a name in `names`: then it reads every point. An error of `on_point` ends it.
absl::StatusOr<TopicLives> FindTopicLives(ObjectStore* store, const std::vector<PointName>& points,
                                          const std::set<std::string>& names,
                                          absl::FunctionRef<absl::Status()> on_point);

}  // namespace synod::topic_backup
