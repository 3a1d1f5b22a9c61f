// Compares a linked cluster with its source (C1 to C6).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/cluster/links/link_image.h"
#include "tests/sim/brokers/cluster_judge.h"

namespace synod::sim {

// One of the two clusters.
struct SiteView {
  EnsembleBelow* below = nullptr;
  const ClusterJudge* judge = nullptr;
  const ClusterJudge::Brokers* brokers = nullptr;

  // Null: none that runs.
  const broker::replication::Partition* Leader(const broker::TopicPartition& name) const;
  // Empty: there is no such topic.
  broker::TopicId IdOf(const std::string& topic) const;
  std::optional<broker::cluster::LinkedTopic> Linked(const std::string& topic) const;
};

class LinkChecker {
 public:
  // `truth` learns what the copy has committed, and gets the violations.
  LinkChecker(const SiteView& source, const SiteView& copy, RecordTruth* truth, RunCounts* counts);

  // After every event.
  void Watch();
  // From now on the copy has its own writers, or has them no more.
  void SetPromoted(bool promoted) { promoted_ = promoted; }
  void OnFailover(const std::string& topic) { failed_over_ = topic; }
  // The operator has permitted to remove committed records of this partition (C3).
  void OnPermit(const broker::TopicPartition& name);
  // The source, or the copy, may return to earlier offsets without a write.
  void ExpectRestores() { restores_ = true; }
  // Of every replica. REQUIRES: both clusters are quiet. `whole`: the copy has caught up.
  void CompareLogs(const broker::TopicPartition& name, bool whole);
  // Where the copy's own records begin, or else its end.
  int64_t CopiedEnd(const broker::TopicPartition& name) const;
  // Whether the leader has stored that offset after a failover, and the transactions that were open there.
  bool KnowsCopiedEnd(const broker::TopicPartition& name) const;
  // Empty: the copy has the offsets of all the source's groups in these partitions, and none is ahead.
  std::string MissingOffset(const std::vector<broker::TopicPartition>& names) const;
  // Empty: the list of losses has every partition in which the source's retention overtook the copy.
  std::string MissingLoss() const;

 private:
  void SeeOffset(const broker::cluster::ZnodeChange& change);

  const SiteView source_, copy_;
  RecordTruth* const truth_;
  RunCounts& counts_;
  bool promoted_ = false, ever_promoted_ = false, restores_ = false;
  std::string failed_over_;
  std::set<broker::TopicPartition> permitted_, begun_, overtaken_, reported_;
  std::map<broker::TopicPartition, int64_t> ends_;                // the highest of any leader
  std::map<std::string, int64_t> last_there_, last_here_;         // offsets, by the path of the znode
  std::set<std::string> set_back_;                                // at the source
  std::map<broker::TopicPartition, int64_t> high_watermarks_;     // the highest there has been
  std::map<std::string, broker::TopicPartition> source_offsets_;  // by the path of the znode
};

}  // namespace synod::sim
