// Every broker's duty for one link: copies the offsets of the groups that it coordinates (C6).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/group/group_coordinator.h"
#include "broker/links/duty.h"

namespace synod::broker::links {

// Invariants: while it asks brokers, `asking_` is the number of outstanding requests, and stays at its maximum until
// every broker of the source has been asked. The offsets of a round are counted and bounded (C9). It knows the topic id
// of every local end.
class OffsetCopier final : public Duty {
 public:
  // All outlive it.
  OffsetCopier(const LinkContext* context, group::GroupCoordinator* groups, protocol::PeerClient* peers)
      : Duty(context), groups_(groups), peers_(peers) {}
  void CheckInvariants() const override;

 private:
  using Offsets = std::map<TopicPartition, group::CommittedOffset>;

  // The steps of a round. Each but the last ends when `asking_` is 0.
  void Run() override;
  void ListGroups();
  void ReadSourceTopics();
  void FetchOffsets(BrokerId broker, std::vector<std::string> groups);
  void TakeOffsets(const std::string& group, const protocol::OffsetFetchResponse& response);
  void ReadLocalEnds(const SourceTopics& topics);
  void Commit(const std::string& group, const Offsets& offsets);
  // Null unless the partition holds the source's records, so that its offsets mean the same.
  const cluster::PartitionState* StateOf(const TopicPartition& name) const;

  group::GroupCoordinator* const groups_;
  protocol::PeerClient* const peers_;
  std::vector<BrokerId> unasked_;  // of the source
  size_t asking_ = 0;
  int32_t link_version_ = -1;
  size_t bytes_ = 0;                        // of the next member
  std::map<std::string, Offsets> offsets_;  // by group
  std::map<TopicPartition, int64_t> ends_;
  std::map<std::string, TopicId> ids_;  // of the topics of `ends_`
};

}  // namespace synod::broker::links
