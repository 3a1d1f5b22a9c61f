// The controller's duty for one link: new topics and partitions, settings, and the epoch floor (C2).
#pragma once

#include <map>
#include <set>
#include <string>

#include "broker/handlers/metadata/topic_plan.h"
#include "broker/links/duty.h"

namespace synod::broker::links {

// Invariants: a selected topic has partitions and no error. Its settings are unknown, or are among those that a link
// copies and include the retention, so that no local default deletes copied records (C3).
class TopicCopier final : public Duty {
 public:
  using Duty::Duty;
  void CheckInvariants() const override;

 private:
  struct Selected {
    SourceTopic topic;
    cluster::ConfigText settings = {};  // empty: they could not be read
  };

  void Run() override;
  void Select(const SourceTopics& topics);
  // Of the selected topics from this name on.
  void ReadSettings(const std::string& from);
  void TakeSettings(const protocol::DescribeConfigsResponse::Results& result);
  void Apply(const SourceTopics& topics);
  // False: it was refused.
  bool Create(const std::string& name, const Selected& selected, handlers::PartitionBudget* budget);
  void RaiseFloor(const std::string& name, cluster::LinkedTopic linked, const SourceTopic& source);
  void AddPartitions(const std::string& name, size_t count);
  void ChangeSettings(const std::string& name, const cluster::ConfigText& settings);
  void Commit(const std::string& name, std::vector<cluster::Write> writes);

  std::map<std::string, Selected> selected_;  // in this round
};

}  // namespace synod::broker::links
