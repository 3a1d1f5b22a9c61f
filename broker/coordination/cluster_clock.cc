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
// A clock that was behind this long ago no longer adds to the error of a new one.
constexpr int64_t kHistoryMs = kMinuteMs * 60 * 24 * 365;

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
  if (reading_) return;
  if (now - read_at_ < kReadInterval && ClocksAgree(HostBase(), host_when_read_)) return Vote();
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
  const auto known = image.known_brokers().find(self);
  const bool first = !std::exchange(has_image_, true);
  if (first && known != image.known_brokers().end()) {
    history_.behind_minutes = std::max(history_.behind_minutes, known->second.expiry.behind_minutes);
    history_.behind_until_ms = std::max(history_.behind_until_ms, known->second.expiry.behind_until_ms);
  }
  std::vector<cluster::WrongClocks> peers;
  for (const auto& [id, broker] : image.brokers()) {
    // A broker of an earlier release reports nothing, whatever it sees.
    if (id != self && !broker.expiry.defaults.empty()) peers.push_back(broker.expiry.clocks);
  }
  if (peers != peers_) {
    peers_ = std::move(peers);
    changed_at_ = Monotonic();
    if (!MajorityOf(CoordinatorClocks()).has_value()) read_at_ = -absl::InfiniteDuration();
  }
  if (first) confirmed_ = false;  // the first vote knew no other broker
  if (has_voted_) Vote();
}

std::vector<int64_t> ClusterClock::CoordinatorClocks() const {
  std::vector<int64_t> clocks;
  clocks.reserve(coordinators_.size());
  for (const CoordinatorTime& coordinator : coordinators_) clocks.push_back(coordinator.time_ms);
  return clocks;
}

// A coordinator and a broker may share a host, and so a wrong clock. The two kinds are therefore never counted
// together: the coordinators' majority decides, or else the brokers', or else all must agree.
std::optional<int64_t> ClusterClock::Winner() const {
  const std::vector<int64_t> coordinators = CoordinatorClocks();
  if (coordinators.empty()) return std::nullopt;
  if (const std::optional<int64_t> majority = MajorityOf(coordinators)) return majority;
  // Each has said how far that coordinator and its own host are from the time that it uses.
  std::vector<int64_t> brokers = {host_when_read_};
  for (const cluster::WrongClocks& peer : peers_) {
    const auto off = [&peer](const std::string& whose) {
      return peer.contains(whose) ? peer.at(whose) * kMinuteMs : 0;
    };
    brokers.push_back(coordinators.front() - off(coordinators_.front().address) + off(cluster::kOwnClock));
  }
  const auto as_here = [this](int64_t clock) { return ClocksAgree(clock, host_when_read_); };
  const bool unanimous = std::ranges::all_of(coordinators, as_here) && std::ranges::all_of(brokers, as_here);
  if (unanimous && (!confirmed_ || peers_.empty() || as_here(base_))) return host_when_read_;
  // A report from before a jump of that coordinator would vote for a time that nobody has.
  if (Monotonic() - changed_at_ < kReportsSettle) return std::nullopt;
  return MajorityOf(brokers);
}

void ClusterClock::Vote() {
  const std::optional<int64_t> winner = Winner();
  confirmed_ |= winner.has_value();
  if (winner.has_value()) base_ = ClocksAgree(*winner, host_when_read_) ? host_when_read_ : *winner;
  const bool undecided = !confirmed_ && !coordinators_.empty();
  if (undecided) base_ = std::max(host_when_read_, std::ranges::max(CoordinatorClocks()));
  Report(undecided || (disputed_ && !confirmed_));
}

cluster::ExpiryHistory ClusterClock::NextHistory(const cluster::WrongClocks& report) const {
  int64_t behind = 0;
  for (const auto& [whose, minutes] : report) behind = std::max(behind, whose == cluster::kOwnClock ? 0 : -minutes);
  cluster::ExpiryHistory next = history_;
  if (behind > 0) {
    const bool recent = next.behind_until_ms > WallMillis() - kHistoryMs;
    next.behind_minutes = std::max(behind, recent ? next.behind_minutes : 0);
    next.behind_until_ms = INT64_MAX;
  } else if (next.behind_until_ms == INT64_MAX) {
    next.behind_until_ms = WallMillis();
  }
  return next;
}

void ClusterClock::Report(bool disputed) {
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
  // While the time is disputed, a coordinator may only seem to be behind.
  const cluster::ExpiryHistory history = disputed ? history_ : NextHistory(report);
  const bool new_history = std::exchange(history_, history) != history;
  if (report == report_ && disputed == disputed_) return new_history ? parts_.on_report() : void();
  report_ = std::move(report);
  disputed_ = disputed;
  changed_at_ = Monotonic();
  if (disputed)
    SLOG_WARN("the clocks of the brokers and the coordinators disagree, so nothing expires until a majority decides");
  if (report_.empty() && !disputed) SLOG_INFO("the clocks of this broker and of the coordinators agree again");
  for (const auto& [whose, minutes] : report_) {
    SLOG_WARN("the clock of {} is {} the time by which this broker expires data; correct the wrong clock",
              whose == cluster::kOwnClock ? "this host" : "coordinator " + whose, cluster::DescribeClockError(minutes));
  }
  parts_.on_report();
}

}  // namespace synod::broker::coordination
