// Computes the target assignment of a consumer group from its subscriptions and the cluster's topics and ACLs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/group/consumer/assignors.h"
#include "broker/group/consumer/regexes.h"
#include "broker/group/consumer/roster.h"
#include "broker/model/options.h"

namespace synod::broker::group {

// The one that most members ask for; in a tie, the first of group.consumer.assignors.
const std::string& ChooseAssignor(const BrokerOptions& options, const Roster& roster);

// Pure. Computes the targets of the members that a group has at its construction, in short steps. Members, topics and
// ACLs may change between steps: the result may then be outdated, but no partition is in two targets.
class TargetComputation {
 public:
  // The pointers outlive it.
  TargetComputation(const BrokerOptions* options, const cluster::ClusterImage* image, RegexMatches* matches,
                    Roster* roster);
  TargetComputation(const TargetComputation&) = delete;

  // Adds its work (work_slices.h) to `work`. False: nothing was left to do.
  bool Step(size_t* work);
  // After the last step: sets the target of each member. Returns whether any changed.
  bool Apply();

 private:
  // Null: it has left.
  ConsumerMember* MemberAt(size_t index) const;
  // The steps, in their order.
  void ResolveNextMember(size_t* work);
  void ReadLastTarget(size_t index, size_t* work);
  void CollectOwners(size_t topic, size_t* work);
  // The topics that the member may read, as sorted indexes.
  std::vector<size_t> TopicsOf(const MemberProfile& member, const std::set<std::string>& matches, size_t* work);

  const BrokerOptions* const options_;
  const cluster::ClusterImage* const image_;
  RegexMatches* const matches_;
  Roster* const roster_;
  std::vector<uint64_t> numbers_;  // of the members, by index
  std::vector<TopicId> topics_;    // by index
  std::map<TopicId, size_t> topic_indexes_;
  std::map<std::vector<size_t>, size_t> subscription_indexes_;
  std::optional<MemberProfile> last_;  // the member that was resolved last
  AssignmentProblem problem_;
  size_t targets_read_ = 0;
  std::unique_ptr<Assignor> assignor_;
  size_t topics_collected_ = 0;
  std::vector<Partitions> targets_;  // by member
};

// Whether a client may describe all topics that the members hold or are about to get (G8).
bool MayDescribeAssignments(const BrokerOptions& options, const cluster::ClusterImage& image, const Roster& roster,
                            const std::string& principal, const std::string& host);

// Removes from the member's target the topics that it may not describe (G8). Returns whether there were any.
bool DropForbiddenTopics(const BrokerOptions& options, const cluster::ClusterImage& image, ConsumerMember* member);

}  // namespace synod::broker::group
