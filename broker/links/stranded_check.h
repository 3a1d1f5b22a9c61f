// The controller's duty after a promotion: reports what is written at the source and no longer copied (C7).
#pragma once

#include <map>
#include <string>

#include "broker/links/duty.h"

namespace synod::broker::links {

// A source that does not answer is no fault, because it may have been lost or retired. One that answers for only
// some of the promoted partitions is, because late writes to the others would go unnoticed.
// Invariants: it keeps only valid offsets, and counts an answer only if it has kept an end.
class StrandedCheck final : public Duty {
 public:
  using Duty::Duty;
  void AddTo(cluster::LinkReport* report) const override;
  void CheckInvariants() const override;

 private:
  using Records = std::multimap<std::string, const cluster::LinkedTopic*>;  // by name
  struct End {
    TopicId source_id;
    int64_t offset = 0;
    int64_t of_copied_epoch = INT64_MAX;  // see LinkedPartition::copied_epoch
  };

  void Run() override;
  // Reports what it has seen before.
  void RunPaused() override;
  // Those of all links that have this source.
  Records RecordsOfSource() const;
  // The one that answers for the source's topic: one that follows it, or else this link's. Null: it was never copied.
  const cluster::LinkedTopic* RecordOf(const Records& records, const std::string& name, const TopicId& source_id) const;
  bool IsWatched(const cluster::LinkedTopic* record, const std::string& name) const;
  // Empty if the source has nothing that the copy lacks. `record` is null for a topic that was never copied.
  std::string StrandedRecords(const cluster::LinkedTopic* record, const TopicPartition& name, const End& end) const;
  void ReadEnds(const SourceTopics& topics);
  void ReadEndsOfCopiedEpochs(const Records& records, const SourceTopics& topics);
  void FindHidden(const SourceTopics& listed);

  std::map<TopicPartition, End> source_ends_;  // the last that were seen
  int64_t asked_ = 0;                          // partitions, in this round
  int64_t answers_ = 0, last_answers_ = 0;     // in this round and the one before
};

}  // namespace synod::broker::links
