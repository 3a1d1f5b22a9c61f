// The controller's seat: the race of all brokers for the ephemeral /controller (B3, B7). Who has it may write in the
// name of its epoch.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::controller {

// One time in office. `epoch_version`, the data version of /controller_epoch, is what every write of the controller
// checks.
struct Appointment {
  int32_t epoch = 0;
  int32_t epoch_version = 0;
  int64_t zxid = 0;  // of the transaction that made it, and so the czxid of /controller
};

// Loop thread only.
class Seat {
 public:
  struct Events {
    // The image has reached the appointment: act (B4).
    std::function<void(const Appointment&)> taken;
    // Not any more. Always after `taken`, once for each.
    std::function<void()> given_up;
  };
  // All pointers must outlive it.
  Seat(cluster::Store* store, const cluster::ClusterImage* image, const Clock* clock, Executor* executor, Random random,
       BrokerId self, Events events);

  // The image moved. Runs for the seat whenever it shows no controller and shows this broker as registered.
  void OnImage();
  // The session can't be relied on any more, or can again. While it can't, nobody runs.
  void OnSessionLost();
  void OnSessionBack();
  // A write found another epoch: somebody else was appointed.
  void OnFenced();

  // `acting`: the last event was `taken`.
  void CheckInvariants(bool acting) const;

 private:
  enum class Stage : uint8_t {
    kWaiting,    // for the seat to become free
    kRunning,    // the multi is under way
    kAsking,     // its answer was lost: reading who won
    kAppointed,  // the image has not reached the appointment
    kActing
  };
  void Run();
  void OnOutcome(const cluster::WriteOutcome& outcome);
  void AskWhoWon();
  void Appoint(int32_t epoch_version, int64_t zxid);
  void Leave(const char* reason);
  void LogOtherController();
  void TryLater();

  cluster::Store* const store_;
  const cluster::ClusterImage* const image_;
  const Clock* const clock_;
  Executor* const executor_;
  Random random_;
  const BrokerId self_;
  const Events events_;
  Stage stage_ = Stage::kWaiting;
  bool session_good_ = true;
  bool pausing_ = false;
  uint64_t attempt_ = 0;  // answers for earlier ones are void
  std::string claim_;     // what this attempt writes into /controller
  Appointment appointment_;
  int64_t logged_czxid_ = 0;  // of the last /controller that was seen
  TaskScope scope_;
};

}  // namespace synod::broker::controller
