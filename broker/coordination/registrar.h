// Keeps this broker registered (B2): an ephemeral /brokers/ids/N of its own making, whatever it finds there and however
// often its session ends.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::coordination {

struct RegistrarOptions {
  // What is registered. registration.log_dir_id is that of the log directory; czxid is given here. With `leaving` set
  // it is registered as leaving from the start.
  cluster::BrokerInfo broker;
  cluster::ExpiryHistory expiry_history = {};
  // How long another broker under this id may be the remains of a dead one: at least as long as a session of any broker
  // may last without its owner.
  absl::Duration stranger_wait = absl::Seconds(30);
};

struct RegistrarCallbacks {
  // Registered, as this: at the start, and anew after each end. All that was held by an earlier registration is void.
  absl::AnyInvocable<void(const Registration&)> registered;
  // Another broker (another log directory or address) has this id, and did not go within stranger_wait: two brokers
  // have the same broker.id. `message` names it. Told once for each; trying goes on until this object is destroyed.
  absl::AnyInvocable<void(const std::string& message)> id_taken;
};

// Pure over a Store. Loop only; callbacks never run inside a call. Everything it needs outlives it.
class Registrar {
 public:
  Registrar(RegistrarOptions options, cluster::Store* store, const Clock* clock, Executor* loop,
            RegistrarCallbacks callbacks);
  ~Registrar();
  Registrar(const Registrar&) = delete;

  void Start();
  // The session ended, and the registration with it; the store has another session.
  void OnSessionEnded();
  // After each change of the image: somebody may have deleted the node, though the session lives. While
  // /cluster/id is lost, nothing is written (B9).
  void OnImage(const cluster::ClusterImage& image);
  // Asks the controller to take this broker's leaderships (controlled shutdown). Holds for later registrations too.
  void Leave();
  // Publishes the report in this and later registrations.
  void SetDisks(const cluster::DiskReport& report);
  void SetExpiry(const cluster::ExpiryReport& report, const cluster::ExpiryHistory& history);

  // nullopt: not registered now, as far as is known.
  const std::optional<Registration>& registration() const { return registration_; }

 private:
  struct Stranger {
    int64_t czxid = 0;
    absl::Duration since;
    bool told = false;
  };

  // Everything that is under way is void.
  void Begin();
  void Look();
  void Found(const std::optional<cluster::Value>& node);
  void FoundStranger(const cluster::BrokerInfo& other, const cluster::Value& node);
  void Create(std::optional<int32_t> stale_version);
  void Created(const cluster::WriteOutcome& outcome);
  // Brings the znode up to date, one write at a time.
  void Rewrite();
  void After(absl::Duration delay, void (Registrar::*step)());
  std::string Content() const;
  cluster::Write KnownBrokerWrite() const;
  // `step`, unless another attempt began or this object is gone by then.
  template <typename Argument, typename Step>
  auto IfCurrent(Step step);

  RegistrarOptions options_;
  cluster::Store* const store_;
  const Clock* const clock_;
  Executor* const loop_;
  RegistrarCallbacks callbacks_;
  const std::string path_;
  std::optional<Registration> registration_;
  std::optional<Stranger> stranger_;
  int32_t version_ = 0;          // of the node, while registered
  cluster::BrokerInfo written_;  // what the znode holds, while registered
  cluster::ExpiryHistory written_history_;
  bool rewriting_ = false;
  bool suspended_ = false;  // /cluster/id is lost
  uint64_t attempt_ = 0;    // answers to earlier ones are void
  TaskScope scope_;
};

}  // namespace synod::broker::coordination
