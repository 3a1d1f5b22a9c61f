// The controller's duty after a promotion: reports what is written at the source and no longer copied (C7).
#pragma once

#include <map>
#include <string>

#include "broker/links/duty.h"

namespace synod::broker::links {

// A source that does not answer is no fault, because it may have been lost or retired.
// Invariants: it keeps only valid offsets, and counts an answer only if it has kept an end.
class StrandedCheck final : public Duty {
 public:
  using Duty::Duty;
  void AddTo(cluster::LinkReport* report) const override;
  void CheckInvariants() const override;

 private:
  using Topics = std::map<std::string, const cluster::LinkedTopic*>;

  void Run() override;
  // Those of all links, by name.
  Topics LinkedTopics() const;
  bool IsPromoted(const cluster::LinkedTopic& topic) const { return topic.link == context_.name && topic.promoted; }
  void ReadEnds(const SourceTopics& topics);

  std::map<TopicPartition, int64_t> source_ends_;  // the last that were seen
  int64_t answers_ = 0, last_answers_ = 0;         // in this round and the one before
};

}  // namespace synod::broker::links
