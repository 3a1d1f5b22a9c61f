// What the brokers of a simulation stand on: an ensemble in memory whose faults are made up (memory_below.h), or a
// simulated Synod ensemble with the client library's own session (synod_below.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"
#include "tests/sim/brokers/broker_run.h"

namespace synod::sim {

enum class SessionChange : uint8_t {
  kLost,  // the ensemble may end it any moment, or has (B7)
  kHeld,  // the same session again
  kNew    // the old one ended, its ephemerals are gone; this is another
};

// The date by which a broker numbers the history after a rollback (K15). It moves only when Restores moves it.
struct Calendar final : Clock {
  absl::Duration Monotonic() const override { return absl::ZeroDuration(); }
  int64_t WallMillis() const override { return wall_ms; }

  int64_t wall_ms = 0;
};

// One broker process's way to the ensemble. Everything is heard on its loop. Destroyed, the process is dead.
class EnsembleSession {
 public:
  virtual ~EnsembleSession() = default;
  virtual broker::cluster::Store* store() = 0;
  // Fills the image, then keeps it up to date; `moved` runs after each step. Once.
  virtual void Follow(broker::cluster::ClusterImage* image,
                      std::function<void(const broker::cluster::ImageDelta&)> moved) = 0;
  virtual void OnChange(std::function<void(SessionChange)> changed) = 0;
  // The process was stopped, or goes on.
  virtual void SetPaused(bool paused) = 0;
  // One of the faults that this ensemble has for a session.
  virtual void Disturb(Random* random) = 0;
  // It reaches no coordinator until Heal.
  virtual void Cut() = 0;
  virtual void Heal() = 0;
};

class EnsembleBelow {
 public:
  virtual ~EnsembleBelow() = default;
  virtual std::unique_ptr<EnsembleSession> Connect(Executor* loop) = 0;

  // ---- as somebody who is not simulated ----
  // Every transaction, in order, when it has taken effect and before anybody hears of it.
  using Observer = std::function<void(const std::vector<broker::cluster::ZnodeChange>&)>;
  virtual void Observe(Observer observer) = 0;
  // As of the last transaction observed.
  virtual std::optional<broker::cluster::Value> Get(const std::string& path) const = 0;

  // ---- faults of the ensemble itself ----
  virtual void Disturb(Random* random) = 0;
  virtual void Heal() = 0;
  // The number of coordinators that SetPowered knows.
  virtual size_t servers() const { return 0; }
  // Crashes a coordinator and keeps it down, also through Heal, or starts it again.
  virtual void SetPowered(size_t, bool) {}
  // Until the next call, it refuses to let the znodes below this path grow (L11); an empty path means none. False: it
  // does not have this fault.
  virtual bool SetFull(std::string_view) { return false; }
  // Something broke that must hold whatever the brokers do; empty: nothing.
  virtual std::string Violation() const { return ""; }
  // How often each fault struck, and what it led to.
  virtual void AddCounts(RunCounts* counts) const = 0;

  Calendar calendar;
  std::vector<absl::Duration> clock_errors =
      std::vector<absl::Duration>(3);  // of the coordinators, as brokers read them
};

}  // namespace synod::sim
