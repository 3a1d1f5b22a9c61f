// A group as it lies in the ensemble.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/share_znodes.h"
#include "broker/cluster/store.h"
#include "broker/group/consumer/records.h"
#include "broker/group/offsets.h"
#include "broker/group/state_parts.h"
#include "broker/group/znodes.h"

namespace synod::broker::group {

using StoredMembers = std::map<uint64_t, std::optional<MemberRecord>>;  // by number; nullopt: malformed

struct StoredShareGroup {
  cluster::ShareGroupState state;
  StoredMembers members = {};
  std::map<TopicId, cluster::ShareTopic> topics = {};  // a malformed one has no name
};

struct StoredGroup {
  std::optional<Generation> generation;  // nullopt: it never had members
  Offsets offsets;
  StateParts parts = {};
  std::optional<ConsumerState> consumer = std::nullopt;  // instead of `generation`
  StoredMembers members = {};                            // of all sets
  std::string creator = {};                              // a principal; empty: anonymous, or not recorded
  std::optional<StoredShareGroup> share = std::nullopt;  // instead of all the above but the creator
};

// Reads all of it; `done` gets null if the ensemble could not answer. Nobody else may write it meanwhile: the reads are
// several. A group that is not there is one without anything.
void ReadGroup(cluster::Store* store, const std::string& group,
               absl::AnyInvocable<void(std::unique_ptr<StoredGroup>)> done);

}  // namespace synod::broker::group
