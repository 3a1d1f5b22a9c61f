// What all groups of a broker share.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "broker/cluster/cluster_image.h"
#include "broker/group/budget.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"
#include "broker/slots/write_queue.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::broker::group {

class LiveGroup;
struct SharedAssignment;

// A durable change of a group.
struct Change {
  // Its offset was committed or deleted. nullopt: anything else, such as its members or a whole topic.
  std::optional<TopicPartition> offset;
};
// It must not call the coordinator.
using ChangeListener = std::function<void(const LiveGroup&, const Change&)>;

struct GroupWorld {
  const BrokerOptions* options;
  const cluster::ClusterImage* image;
  const Clock* clock;
  Executor* executor;
  Random* random;
  slots::WriteQueue* queue;
  EventLog* events;
  Budget* budget;
  // Reads a doubtful group again soon, even if nobody asks for it.
  std::function<void(const std::string& group)> reload;
  ChangeListener listener = nullptr;
  // Owned by the groups, which the write queue may keep for longer than their coordinator lives.
  mutable std::weak_ptr<SharedAssignment> assignment = {};
};

}  // namespace synod::broker::group
