// The controller's duty for one link: new topics and partitions, settings, and the epoch floor (C2).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/handlers/metadata/topic_plan.h"
#include "broker/links/acl_copier.h"
#include "broker/links/duty.h"

namespace synod::broker::links {

// Invariants: a selected topic has partitions and no error. Its settings are unknown, or are among those that a link
// copies and include the retention, so that no local default deletes copied records (C3).
class TopicCopier final : public Duty {
 public:
  // Both outlive its rounds.
  TopicCopier(const LinkContext* context, const AclCopier* acls) : Duty(context), acls_(*acls) {}
  void CheckInvariants() const override;

 private:
  struct Selected {
    SourceTopic topic;
    cluster::ConfigText settings = {};  // empty: they could not be read
  };

  using Promoted = std::map<std::string, TopicId>;  // the local ids by name, also of topics that were deleted

  void Run() override;
  Promoted PromotedTopics() const;
  // Whether the link should copy this topic of the source, which does not follow it.
  bool Wants(const std::string& name, const SourceTopic& topic, const Promoted& promoted) const;
  void Select(const SourceTopics& topics);
  // So that a failover can name them when the source is gone.
  void RecordUncopied(const SourceTopics& topics, const Promoted& promoted);
  // Of the selected topics from this name on.
  void ReadSettings(const std::string& from);
  void TakeSettings(const protocol::DescribeConfigsResponse::Results& result);
  void Apply(const SourceTopics& topics);
  // False: it was refused. `earlier` is null, or the id of a promoted topic of this name, whose record it replaces.
  bool Create(const std::string& name, const Selected& selected, const TopicId* earlier,
              handlers::PartitionBudget* budget);
  void RaiseFloor(const std::string& name, cluster::LinkedTopic linked, const SourceTopic& source);
  void AddPartitions(const std::string& name, size_t count);
  void ChangeSettings(const std::string& name, const cluster::ConfigText& settings);
  // The write of the linked topic's znode that goes with a change of its settings.
  cluster::Write NoteTombstoneRetention(const std::string& name, const cluster::ConfigText& before,
                                        const cluster::ConfigText& after) const;
  void Commit(const std::string& name, std::vector<cluster::Write> writes);

  const AclCopier& acls_;
  std::optional<std::string> uncopied_;       // as stored; nullopt: unknown
  std::map<std::string, Selected> selected_;  // in this round
  bool only_new_ = false;                     // the last round has left topics to create, so the others' settings wait
};

}  // namespace synod::broker::links
