// Every broker's duty for one link: copies the offsets of the groups that it coordinates, and records how they differ
// from the source's (C6).
#pragma once

#include <map>
#include <set>
#include <string>

#include "broker/group/group_coordinator.h"
#include "broker/links/duty.h"
#include "broker/links/group_reader.h"
#include "broker/links/group_records.h"

namespace synod::broker::links {

// A former coordinator of the source can answer with older offsets. So an offset lowers the one here only if it comes
// from the broker that was last believed for its group, or if every broker has answered and none has higher ones.
// Invariants: `asking_` is the number of outstanding requests for local ends, or of commits. It knows the topic id of
// every local end.
class OffsetCopier final : public Duty {
 public:
  // All outlive it.
  OffsetCopier(const LinkContext* context, group::GroupCoordinator* groups, protocol::PeerClient* peers)
      : Duty(context), groups_(groups), peers_(peers), reader_(context), records_(context, groups->owned()) {}
  void CheckInvariants() const override;

 private:
  struct SourceGroup : GroupReader::Group {
    BrokerId broker;
    bool certain = false;
  };
  struct Round {
    int32_t link_version = -1;
    int64_t read_ms = 0;  // 0: the source has not answered
    GroupSlots whole;     // every broker of the source has told its groups in them
    std::map<int32_t, std::map<std::string, SourceGroup>> groups;  // by slot
    std::set<std::string> topics;                                  // that are still the same at the source
    std::map<TopicPartition, int64_t> ends;
    std::map<std::string, TopicId> ids;  // of the topics of `ends`
  };

  // The steps of a round. It ends with Record, also if the source does not answer.
  void Run() override;
  void RunPaused() override { Record(); }
  void ReadSourceTopics(GroupReader::Answers answers);
  void Choose(GroupReader::Answers&& answers, const SourceTopics& topics);
  void ReadLocalEnds();
  void CommitAll();
  void Commit(const std::string& name, const SourceGroup& source);
  void Record();
  void RecordSlot(int32_t slot, std::map<std::string, BrokerId>* believed);
  // Null unless the partition holds the source's records, so that its offsets mean the same.
  const cluster::PartitionState* StateOf(const TopicPartition& name) const;

  group::GroupCoordinator* const groups_;
  protocol::PeerClient* const peers_;
  GroupReader reader_;
  GroupRecords records_;
  std::map<std::string, BrokerId> believed_;  // by group, for those in `records_`
  size_t turn_ = 0;
  size_t asking_ = 0;
  Round round_;
};

}  // namespace synod::broker::links
