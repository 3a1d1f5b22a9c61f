// Deletes the topics named below /admin/delete_topics: states, assignment, settings, and the mark itself last. Large
// ones go in several transactions, and a new controller goes on where the last one stopped. Before the first state
// goes, /synod/epoch_floor is raised above the topic's leader epochs: a topic of the same name begins there, because
// clients must never see an epoch go back. The transaction that removes a topic also writes its tombstone, without
// which no broker erases its records (B9). It first tells them to keep the records, until the time is over (B30).
// The groups' offsets are kept for as long (B35).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/controller/mandate.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"

namespace synod::broker::controller {

// Loop thread only.
class TopicDeletion {
 public:
  // A broker that is down for longer than this puts the topic's replicas in quarantine instead of erasing them.
  static constexpr absl::Duration kTombstoneLifetime = absl::Hours(30 * 24);

  // All must outlive it.
  TopicDeletion(Mandate* mandate, const cluster::ClusterImage* image, const BrokerOptions* options, const Clock* clock);
  // The image moved: also how it learns that its last transaction is in there.
  void OnImage();

 private:
  struct Batch {
    std::vector<cluster::Write> writes;
    size_t nodes = 0;  // that its delete-trees remove
    size_t bytes = 0;  // of its tombstones
    LeaderEpoch floor;
  };
  // False: the batch is full.
  bool Add(const std::string& name, Batch* batch) const;
  // Of a topic too large for one transaction: some of its partitions.
  void AddPart(const std::string& name, const cluster::TopicInfo& topic, Batch* batch) const;
  void AddRemoval(const std::string& name, const cluster::TopicInfo& topic, Batch* batch) const;
  void ExpireTombstones();
  void ExpireKeptOffsets();
  absl::Duration ExpiryInterval() const;
  void OnOutcome(const cluster::WriteOutcome& outcome);

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  const BrokerOptions* const options_;
  const Clock* const clock_;
  bool busy_ = false;
  int64_t seen_after_ = 0;  // nothing more is decided until the image has this zxid
};

}  // namespace synod::broker::controller
