// Changes of /brokers/topics/T: more partitions, other replicas. Whatever others write at the same time is kept.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

// An image may be a moment behind: who creates a topic at one broker and changes it at another must not hear that there
// is none. Calls `then`, perhaps inside this call, when the image is right about those of the topics that it has
// (`doubt_existing`) or has not (else), as the ensemble knows it now. After a second in any case.
void WhenCurrent(const AdminParts& parts, const std::vector<std::string>& topics, bool doubt_existing,
                 absl::AnyInvocable<void()> then);

// Calls `step` with each number from `first` to below `count`, and then `done`. After every hundred entries the loop
// serves other clients, so the image may change between steps. Fewer entries are finished inside this call.
void ForEachInSlices(const AdminParts& parts, size_t count, absl::AnyInvocable<void(size_t)> step,
                     absl::AnyInvocable<void()> done, size_t first = 0);

// What is to become of the topic: changes it, or refuses. Called again, with the topic as it is then, if somebody else
// changed it first.
using TopicEdit = std::function<EntryResult(cluster::TopicInfo*)>;

// Calls `done` when the change is written and the image has it, or with the reason why not: UNKNOWN_TOPIC_OR_PARTITION
// (missing, or being deleted), what `edit` said, or REQUEST_TIMED_OUT (the ensemble did not take it, or the image
// stands still). May be inside this call.
void ChangeTopic(const AdminParts& parts, const std::string& topic, TopicEdit edit, Done done);

}  // namespace synod::broker::handlers
