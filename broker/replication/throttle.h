// Limits the rate at which replicas that are not in sync copy records. A broker has one throttle for all that it sends
// as a leader and one for all that it fetches as a follower.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"

namespace synod::broker::replication {

// A token bucket that holds one second's worth of bytes. A batch is never split, so the balance may become negative;
// the debt is paid by waiting. Settings are read from the image. Loop thread only.
class Throttle {
 public:
  enum class Side : uint8_t { kLeader, kFollower, kLogDirs };
  // All must outlive it.
  Throttle(Side side, const BrokerOptions* options, const cluster::ClusterImage* image, const Clock* clock)
      : side_(side), options_(options), image_(image), clock_(clock) {}

  // Whether what `follower` copies of `partition` is limited on this side: a rate is set, the topic lists this broker's
  // replica, and `follower` is not in sync.
  bool Limits(const TopicPartition& partition, BrokerId follower);
  bool HasRate() {
    Refresh();
    return rate_.has_value();
  }
  // How many bytes may be copied now. 0: ask again after Delay().
  size_t Allowance();
  // Short enough that a change of the settings or of an in-sync set takes effect soon.
  absl::Duration Delay();
  // `bytes` were copied or reserved; a negative number returns part of a reservation.
  void Charge(int64_t bytes);

 private:
  // Adds the bytes earned since the last call, and takes over new settings.
  void Refresh();
  std::optional<int64_t> ReadRate() const;
  double Threshold() const;

  const Side side_;
  const BrokerOptions* const options_;
  const cluster::ClusterImage* const image_;
  const Clock* const clock_;
  int64_t zxid_ = -1;  // of the image that rate_ and topics_ were read from
  std::optional<int64_t> rate_;
  std::map<std::string, cluster::ThrottledReplicas> topics_;  // those that were asked about
  double balance_ = 0;
  absl::Duration refreshed_at_;
};

}  // namespace synod::broker::replication
