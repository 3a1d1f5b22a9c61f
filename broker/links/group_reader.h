// Reads the committed offsets of a link's source from all its brokers at once, with no round trip for each group.
#pragma once

#include <bitset>
#include <map>
#include <string>
#include <vector>

#include "broker/group/requests.h"
#include "broker/links/duty.h"

namespace synod::broker::links {

using GroupSlots = std::bitset<cluster::kGroupSlots>;

// Whether the topic follows the link, or is about to.
bool FollowsOrWill(const LinkContext& context, const std::string& topic);

// Loop thread only. A broker that is slow is not asked again, and its answer is part of a later result.
// Invariants: each reading has a request outstanding. What it holds of the answers is counted and bounded (C9).
class GroupReader {
 public:
  struct Group {
    std::map<TopicPartition, group::CommittedOffset> offsets;
    bool refused = true;  // some may be missing
  };
  // Of one broker.
  struct Answer {
    int64_t asked_ms = 0;
    int32_t link_version = -1;
    GroupSlots slots;
    bool late = false;
    bool whole = true;  // `groups` has all that the broker coordinates in those slots
    std::map<std::string, Group> groups = {};
    cluster::LinkFault fault = {};
    size_t bytes = 0;
  };
  using Answers = std::map<BrokerId, Answer>;

  // It outlives this object.
  explicit GroupReader(const LinkContext* context) : context_(*context) {}

  // Asks the brokers that the source last listed for the selected groups of `slots`. One call at a time; `done` never
  // runs inside it.
  void Read(GroupSlots slots, absl::AnyInvocable<void(Answers)> done);
  // From the last answer of each broker.
  const std::map<BrokerId, cluster::LinkFault>& faults() const { return faults_; }
  void CheckInvariants() const;

 private:
  struct Reading {
    Answer answer;
    std::vector<std::string> unasked = {};
    size_t requests = 1;
  };

  void TakeNames(BrokerId broker, const protocol::ListGroupsResponse& response);
  void Continue(BrokerId broker);
  void Fetch(BrokerId broker, std::vector<std::string> names);
  template <typename Entry>
  void TakeOffsets(Reading* reading, const std::string& name, const Entry& entry);
  // False: there is no room, and the reading has failed.
  bool Charge(Reading* reading, size_t bytes);
  static void Fail(Reading* reading, cluster::LinkFault fault);
  void FinishAfter(absl::Duration delay);

  const LinkContext& context_;
  std::map<BrokerId, Reading> readings_;
  Answers answers_;
  std::map<BrokerId, cluster::LinkFault> faults_;
  size_t bytes_ = 0;  // of `readings_` and `answers_`
  uint64_t calls_ = 0;
  absl::AnyInvocable<void(Answers)> done_;
  TaskScope scope_;
};

}  // namespace synod::broker::links
