// The agreed start (B39) that a leader wants to write into the partition's state. Pure, and lives for one leader epoch.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/agreed_start.h"
#include "broker/model/ids.h"
#include "broker/replication/assignment.h"

namespace synod::broker::replication {

class StartProposal {
 public:
  // Where a follower's log starts; -1 unless it has said so since it registered.
  using StartOf = absl::FunctionRef<int64_t(BrokerId)>;

  // `log_start` is that of the leader's log when the epoch began.
  StartProposal(BrokerId self, int64_t log_start, absl::Duration lag_time_max, absl::Duration now)
      : self_(self), first_log_start_(log_start), lag_time_max_(lag_time_max), replicas_changed_at_(now) {}

  // The start is to rise this far above `agreed`, which is what the state has.
  void Raise(const AgreedStart& start, bool urgent, const std::optional<AgreedStart>& agreed);
  void OnAgreed(const std::optional<AgreedStart>& agreed);
  // A replica's broker registered or left.
  void OnReplicasChanged(absl::Duration now) { replicas_changed_at_ = now; }

  const AgreedStart& wanted() const { return wanted_; }
  // The state should be written for the sake of the start alone.
  bool urgent() const { return urgent_; }
  // The start of the state that follows `state`.
  std::optional<AgreedStart> Next(const cluster::PartitionState& state, const Assignment& assignment, StartOf start_of,
                                  absl::Duration now) const;

 private:
  // nullopt: a replica has yet to say where its log starts.
  std::optional<int64_t> First(const cluster::PartitionState& state, const Assignment& assignment, StartOf start_of,
                               absl::Duration now) const;

  BrokerId self_;
  int64_t first_log_start_;
  absl::Duration lag_time_max_;
  absl::Duration replicas_changed_at_;
  AgreedStart wanted_;
  bool urgent_ = false;  // until the state has wanted_
};

}  // namespace synod::broker::replication
