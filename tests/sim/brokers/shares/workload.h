// A share group whose workers are replaced at random. An operator describes its offsets, and may once stop the workers
// and set the group back. checker.h has the checks; after the faults end, the described lag must also reach 0 (Q6).
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>

#include "tests/sim/brokers/shares/worker.h"

namespace synod::sim {

// Only these seeds have share groups, which keeps the others fast.
inline bool HasShareGroups(uint64_t seed) { return seed % 5 == 1; }

// Short locks and small windows. It uses no random numbers of the run.
broker::ShareGroupOptions SimulatedShareOptions(uint64_t seed);

class ShareWorkload {
 public:
  // `options` are those of the brokers, which must exist.
  ShareWorkload(const RunParts& parts, NodeNumber self, ShareGroupPlan plan, const broker::ShareGroupOptions& options);

  // Before the faults. Runs the simulation until every broker has the group's settings.
  void Start();
  // At some time within the next seconds, unless the faults end first.
  void ResetLater();
  void OnRestore(const ShareChecker::Changes& nodes) { checker_.OnRestore(nodes); }
  // The faults have ended.
  void Calm() { calm_ = true; }
  std::string WhyNotQuiet() const;
  // The last checks, in a quiet cluster. The workers stop.
  void Finish();

 private:
  void Replace(size_t place);
  void Tick();
  template <typename Request, typename Done>
  void AskCoordinator(const Request& request, int16_t version, Done done);
  void Describe();
  void Reset(int attempts);

  const RunParts parts_;
  KafkaClient client_;
  ShareChecker checker_;
  std::deque<ShareWorker> workers_;
  std::array<ShareWorker*, 3> running_{};  // null during a reset
  bool has_lag_ = true;                    // as last described
  bool full_ = false;                      // the ensemble, for share groups
  bool resetting_ = false;
  bool calm_ = false;
  bool finished_ = false;
};

}  // namespace synod::sim
