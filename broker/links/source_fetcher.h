// Sends the requests for the partitions that one broker of the source leads.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/links/copied_partition.h"
#include "broker/model/token_buckets.h"

namespace synod::broker::links {

// Loop thread only. One request is out for the busy partitions, and one long fetch for the idle ones. So thousands of
// idle partitions cost little without fetch sessions, of which a source has few.
// Invariants: its partitions are sorted by name, and each is routed to its broker or waits for metadata.
class SourceFetcher {
 public:
  using Partitions = std::vector<std::shared_ptr<CopiedPartition>>;

  // All fetchers of a link share `throttle`. The pointers outlive it.
  SourceFetcher(const LinkContext* context, BrokerId broker, TokenBuckets* throttle);
  // Sorted by name.
  void Set(Partitions partitions) { partitions_ = std::move(partitions); }
  const Partitions& partitions() const { return partitions_; }
  void CheckInvariants() const;

 private:
  struct Asked {
    std::shared_ptr<CopiedPartition> partition;
    uint64_t request = 0;
  };
  // One request.
  struct Turn {
    bool idle = false;
    absl::Duration began_at;
    std::vector<Asked> asked = {};  // sorted by name

    // Null: it was not asked about, is answered already, or no longer waits.
    CopiedPartition* Answered(const std::string& topic, int32_t partition) const;
  };

  void Schedule(bool idle, absl::Duration delay);
  void Begin(bool idle);
  void CheckEpochs(Turn turn);
  void FindStarts(Turn turn);
  void Fetch(Turn turn, absl::Duration wait);
  void TakeFetch(const Turn& turn, const protocol::FetchResponse& response, ReceiveBuffer* buffer, int64_t asked_ms);
  // Sizes the next response so that it takes some seconds at most. `cut` of the `bytes` were incomplete batches.
  void FitToLine(absl::Duration took, size_t bytes, size_t cut);
  // Fails the partitions that are still unanswered.
  void End(const Turn& turn, const absl::Status& status, int32_t throttle_ms = 0);

  const LinkContext& context_;
  const BrokerId broker_;
  TokenBuckets& throttle_;
  Partitions partitions_;
  size_t last_step_ = 0;            // the kinds of request take turns
  int64_t line_bytes_ = 256 << 10;  // for one response
  bool single_batches_ = false;     // are so large for the line that each gets a request
  bool slow_ = false;               // the last busy request took long
  bool resting_ = false;            // the busy loop waits for a partition
  uint64_t busy_timer_ = 0;         // counts its timers, of which the last one is valid
  TaskScope scope_;
};

}  // namespace synod::broker::links
