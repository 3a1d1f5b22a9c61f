// Copies the records of the partitions of one link that this broker leads.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/links/source_fetcher.h"

namespace synod::broker::links {

// Loop thread only. It keeps a CopiedPartition for each of them, gives it to the fetcher of its leader at the source,
// and stores what the next local leader must know. After a failover it stores where the copied records end.
// Invariants: every partition with a source broker is with that broker's fetcher. No fetcher is empty, or has a
// partition that the copier has dropped.
class RecordCopier {
 public:
  // Both outlive it.
  RecordCopier(const LinkContext* context, const replication::Replicas* replicas);
  void OnLeadersChanged() { changed_ = true; }
  void AddTo(cluster::LinkReport* report);
  void CheckInvariants() const;

 private:
  void Tick();
  void FindPartitions();
  void ReadMetadata();
  void AssignFetchers();
  void StoreStates();
  // The partition's topic, if this broker leads it, and has yet to store where its copied records end.
  const cluster::LinkedTopic* FailedOver(const replication::Partition& partition) const;
  void AddCopiedEnds(std::map<TopicId, cluster::LinkedTopic>* changed) const;

  const LinkContext& context_;
  const replication::Replicas& replicas_;
  std::map<TopicPartition, std::shared_ptr<CopiedPartition>> partitions_;
  TokenBuckets throttle_{absl::Seconds(1)};
  std::map<BrokerId, SourceFetcher> fetchers_;
  bool changed_ = true;
  bool reading_ = false, storing_ = false;
  bool ends_due_ = false;  // a partition has FailedOver
  absl::Duration metadata_due_ = -absl::InfiniteDuration();
  uint64_t ticks_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::links
