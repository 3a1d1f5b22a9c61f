// The controller: one broker decides who leads what (B3). Every broker has this object; it acts while its Seat has the
// role. There are no requests between controller and brokers: it follows the cluster image, writes states, and all
// others follow them there.
//
// Each duty compares what is with what should be, and writes the difference on condition that nothing changed
// (mandate.h). So a controller that ends anywhere is continued by the next, which looks at everything once and then
// only at what the image names as changed.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/controller/seat.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::broker::controller {

// Loop thread only.
class Controller {
 public:
  // All must outlive it; it may be destroyed at any time.
  struct Parts {
    const BrokerOptions* options;
    const cluster::ClusterImage* image;
    cluster::Store* store;
    const Clock* clock;
    Executor* executor;
    Random random;
  };
  explicit Controller(const Parts& parts);
  ~Controller();

  // After every step of the image.
  void OnImage(const cluster::ImageDelta& delta);
  // The session of the ensemble can't be relied on any more (the client library says *lost*): the role ends at once
  // (B7). Back: this session or a new one.
  void OnSessionLost();
  void OnSessionBack();

  bool acting() const { return term_ != nullptr; }

  // For tests, between two tasks of the loop.
  void CheckInvariants() const;

 private:
  struct Term;

  void LogBrokerChange(BrokerId id, int64_t seen_zxid) const;

  const Parts parts_;
  EventLog events_;
  absl::Duration balance_due_ = absl::InfiniteDuration();
  std::unique_ptr<Term> term_;  // while acting
  int64_t seen_zxid_ = parts_.image->zxid();
  Seat seat_;
};

}  // namespace synod::broker::controller
