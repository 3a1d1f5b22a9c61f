#include "broker/coordination/cluster_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "broker/cluster/expiry_report.h"
#include "coordinator/base/log.h"

namespace synod::broker::coordination {
namespace {

constexpr absl::Duration kJumpCheckInterval = absl::Seconds(1);
// Later answers say too little about when they were given, as after a pause of this process.
constexpr absl::Duration kLongestReading = absl::Seconds(10);
constexpr int64_t kMinuteMs = 60'000;

bool ClocksAgree(int64_t a_ms, int64_t b_ms) {
  return std::abs(a_ms - b_ms) < absl::ToInt64Milliseconds(ClusterClock::kTolerance);
}

// The first with which most of them, and at least two, agree.
std::optional<int64_t> MajorityOf(const std::vector<int64_t>& clocks) {
  for (const int64_t one : clocks) {
    const auto agreeing = std::ranges::count_if(clocks, [one](int64_t other) { return ClocksAgree(one, other); });
    if (agreeing >= 2 && 2 * agreeing > std::ssize(clocks)) return one;
  }
  return std::nullopt;
}

}  // namespace

ClusterClock::ClusterClock(Parts parts) : parts_(std::move(parts)), base_(HostBase()) {}

int64_t ClusterClock::WallMillis() const {
  const int64_t own = parts_.host->WallMillis();
  const int64_t agreed = base_.load(std::memory_order_relaxed) + MonotonicMillis();
  return ClocksAgree(own, agreed) ? own : agreed;
}

void ClusterClock::Start() { Tick(); }

void ClusterClock::Tick() {
  parts_.loop->PostAfter(kJumpCheckInterval, scope_.Bind([this] { Tick(); }));
  const absl::Duration now = Monotonic();
  if (reading_ || (now - read_at_ < kReadInterval && ClocksAgree(HostBase(), host_when_read_))) return;
  reading_ = true;
  parts_.read(scope_.Bind([this, now](std::vector<CoordinatorTime> times) { OnRead(now, std::move(times)); }));
}

void ClusterClock::OnRead(absl::Duration asked_at, std::vector<CoordinatorTime> times) {
  reading_ = false;
  if (Monotonic() - asked_at > kLongestReading) return;
  read_at_ = asked_at;
  host_when_read_ = HostBase();
  // Release 0.4 sends no time. The upper bound keeps the arithmetic in range.
  std::erase_if(times, [](const CoordinatorTime& time) { return time.time_ms <= 0 || time.time_ms > INT64_MAX / 4; });
  for (CoordinatorTime& time : times) time.time_ms -= MonotonicMillis();
  coordinators_ = std::move(times);
  has_voted_ = true;
  Vote();
}

void ClusterClock::OnBrokers(const cluster::ClusterImage& image, BrokerId self) {
  peers_.clear();
  for (const auto& [id, broker] : image.brokers()) {
    // A broker of an earlier release reports nothing, whatever it sees.
    if (id != self && !broker.expiry.defaults.empty()) peers_.push_back(broker.expiry.clocks);
  }
  if (has_voted_ && !confirmed_) Vote();
}

// The coordinators vote first, because one of them may share this host's clock. More voters join while there is no
// majority: this host, then the time that was last confirmed, or else the other brokers.
std::optional<int64_t> ClusterClock::Winner() {
  std::vector<int64_t> clocks;
  clocks.reserve(coordinators_.size() + peers_.size() + 2);
  for (const CoordinatorTime& coordinator : coordinators_) clocks.push_back(coordinator.time_ms);
  std::optional<int64_t> winner = MajorityOf(clocks);
  clocks.push_back(host_when_read_);
  if (!winner.has_value()) winner = MajorityOf(clocks);
  confirmed_ |= winner.has_value();
  if (winner.has_value() || coordinators_.empty()) return winner;
  if (confirmed_) {
    clocks.insert(clocks.begin(), base_);
    return MajorityOf(clocks);
  }
  // Each has said how far that coordinator is from the time that it uses.
  const CoordinatorTime& first = coordinators_.front();
  for (const cluster::WrongClocks& peer : peers_) {
    const auto off = peer.find(first.address);
    clocks.push_back(first.time_ms - (off == peer.end() ? 0 : off->second * kMinuteMs));
  }
  return MajorityOf(clocks);
}

void ClusterClock::Vote() {
  if (const std::optional<int64_t> winner = Winner())
    base_ = ClocksAgree(*winner, host_when_read_) ? host_when_read_ : *winner;
  Report();
}

void ClusterClock::Report() {
  cluster::WrongClocks report;
  const auto check = [&](const std::string& whose, int64_t base) {
    const int64_t off = base - base_;
    if (ClocksAgree(off, 0)) return;
    // In whole minutes, and with some slack, so that the registration is not written after each reading.
    const auto before = report_.find(whose);
    const bool same = before != report_.end() && std::abs(off - before->second * kMinuteMs) < kMinuteMs * 3 / 4;
    report[whose] = same ? before->second : (off + (off < 0 ? -kMinuteMs : kMinuteMs) / 2) / kMinuteMs;
  };
  check(cluster::kOwnClock, host_when_read_);
  for (const CoordinatorTime& coordinator : coordinators_) check(coordinator.address, coordinator.time_ms);
  if (report == report_) return;
  report_ = std::move(report);
  if (report_.empty()) SLOG_INFO("the clocks of this broker and of the coordinators agree again");
  for (const auto& [whose, minutes] : report_) {
    SLOG_WARN("the clock of {} is {} the time by which this broker expires data; correct the wrong clock",
              whose == cluster::kOwnClock ? "this host" : "coordinator " + whose, cluster::DescribeClockError(minutes));
  }
  parts_.on_report();
}

}  // namespace synod::broker::coordination
