// The broker's wall clock, as long as the cluster's other clocks confirm it, and otherwise theirs (B42).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::coordination {

struct CoordinatorTime {
  std::string address;
  int64_t time_ms = 0;
};

// The agreed time advances by the monotonic clock, so a jump of the wall clock counts only after a vote has confirmed
// it. Any thread may read the time; the rest is for the loop.
class ClusterClock final : public Clock {
 public:
  // Clocks that differ by less agree, as for backups (P8).
  static constexpr absl::Duration kTolerance = absl::Minutes(1);
  static constexpr absl::Duration kReadInterval = absl::Seconds(30);
  // The other brokers' reports vote once nothing has changed for this long. Each change makes them read again.
  static constexpr absl::Duration kReportsSettle = absl::Seconds(5);

  using Done = absl::AnyInvocable<void(std::vector<CoordinatorTime>)>;
  // The pointers outlive the object.
  struct Parts {
    const Clock* host = nullptr;
    Executor* loop = nullptr;
    // Asks all coordinators, and calls `Done` on the loop with the times of those that answered.
    std::function<void(Done)> read;
    std::function<void()> on_report;  // report(), disputed() or history() has changed
  };
  explicit ClusterClock(Parts parts);

  absl::Duration Monotonic() const override { return parts_.host->Monotonic(); }
  int64_t WallMillis() const override;

  // Reads the coordinators' clocks now, periodically, and whenever the host's clock has jumped.
  void Start();
  // The first reading has ended. Nothing may expire before that.
  bool has_voted() const { return has_voted_; }
  // The brokers vote if the coordinators have no majority. Call it before anything acts on `image`.
  void OnBrokers(const cluster::ClusterImage& image, BrokerId self);
  const cluster::WrongClocks& report() const { return report_; }
  // The clocks disagree, and none was ever confirmed. The latest one is used, so that nothing is stamped too early,
  // and nothing may expire.
  bool disputed() const { return disputed_; }
  // Without the defaults.
  const cluster::ExpiryHistory& history() const { return history_; }

 private:
  // Each clock is kept as its distance from the monotonic clock, in milliseconds.
  int64_t MonotonicMillis() const { return absl::ToInt64Milliseconds(Monotonic()); }
  int64_t HostBase() const { return parts_.host->WallMillis() - MonotonicMillis(); }
  void Tick();
  void OnRead(absl::Duration asked_at, std::vector<CoordinatorTime> times);
  void Vote();
  std::vector<int64_t> CoordinatorClocks() const;
  std::optional<int64_t> Winner() const;
  void Report(bool disputed);
  cluster::ExpiryHistory NextHistory(const cluster::WrongClocks& report) const;

  const Parts parts_;
  std::atomic<int64_t> base_;
  bool confirmed_ = false;  // a vote has had a winner
  bool disputed_ = false;
  bool has_image_ = false;
  bool has_voted_ = false;
  bool reading_ = false;
  absl::Duration read_at_ = -absl::InfiniteDuration();
  absl::Duration changed_at_ = Monotonic();  // this broker's report, or another's
  int64_t host_when_read_ = 0;
  std::vector<CoordinatorTime> coordinators_;
  std::vector<cluster::WrongClocks> peers_;
  cluster::WrongClocks report_;
  cluster::ExpiryHistory history_;
  TaskScope scope_;
};

}  // namespace synod::broker::coordination
