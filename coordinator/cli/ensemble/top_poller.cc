#include "coordinator/cli/ensemble/top_poller.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kSubtreesInterval = absl::Minutes(1);
constexpr absl::Duration kSubtreesRetryDelay = absl::Seconds(10);
// Each partition takes one read, which is itself a part of the load that is shown.
constexpr absl::Duration kPausePerPartition = absl::Milliseconds(10);
constexpr absl::Duration kBrokersPauseMin = absl::Seconds(2);
constexpr absl::Duration kBrokersPauseMax = absl::Minutes(1);

}  // namespace

TopPoller::TopPoller(InspectionClient* client, BrokerMonitor* monitor, TopReport report, absl::Duration interval,
                     Interrupts* interrupts)
    : client_(*client),
      monitor_(*monitor),
      interval_(interval),
      limit_(static_cast<uint32_t>(report.limit)),
      interrupts_(*interrupts),
      report_(std::move(report)),
      by_(report_.by),
      subtrees_by_(report_.subtrees_by),
      load_thread_([this] { PollLoad(); }),
      subtrees_thread_([this] { PollSubtrees(); }),
      brokers_thread_([this] { PollBrokers(); }) {}

TopPoller::~TopPoller() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  client_.Cancel();
  wake_.notify_all();
  load_thread_.join();
  subtrees_thread_.join();
  brokers_thread_.join();
}

std::optional<TopReport> TopPoller::TakeReport() {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(changed_, false)) return std::nullopt;
  return report_;
}

void TopPoller::SortBy(v1::LoadOrder by) {
  const std::lock_guard lock(mutex_);
  by_ = by;
  wake_.notify_all();
}

void TopPoller::ToggleSubtreeOrder() {
  const std::lock_guard lock(mutex_);
  subtrees_by_ = subtrees_by_ == v1::SUBTREE_ORDER_BYTES ? v1::SUBTREE_ORDER_ZNODES : v1::SUBTREE_ORDER_BYTES;
  wake_.notify_all();
}

void TopPoller::PollLoad() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    const v1::LoadOrder by = by_;
    lock.unlock();
    absl::StatusOr<v1::OverviewReply> overview = client_.Overview();
    const int64_t time_ms = absl::ToUnixMillis(absl::Now());
    absl::StatusOr<v1::LoadReply> load;
    absl::StatusOr<v1::SlowReply> slow;
    absl::StatusOr<v1::ListLimitsReply> limits;
    if (overview.ok()) {
      load = client_.Load(by, limit_);
      slow = client_.Slow();
      if (HasLimitNotes(*overview)) limits = client_.ListLimits();
    }
    lock.lock();
    if (overview.ok()) report_.time_ms = time_ms;
    report_.by = by;
    report_.overview = std::move(overview);
    report_.load = std::move(load);
    report_.slow = std::move(slow);
    report_.limits = std::move(limits);
    changed_ = true;
    interrupts_.Wake();
    wake_.notify_all();
    wake_.wait_for(lock, absl::ToChronoMilliseconds(interval_), [&] { return stopping_ || by_ != by; });
  }
}

void TopPoller::PollSubtrees() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || report_.overview.ok(); });
    if (stopping_) return;
    const v1::SubtreeOrder by = subtrees_by_;
    lock.unlock();
    absl::StatusOr<v1::SubtreesReply> subtrees = client_.Subtrees(by, limit_);
    const absl::Duration pause = std::max(interval_, subtrees.ok() ? kSubtreesInterval : kSubtreesRetryDelay);
    lock.lock();
    report_.subtrees_by = by;
    report_.subtrees_time_ms = absl::ToUnixMillis(absl::Now());
    report_.subtrees = std::move(subtrees);
    changed_ = true;
    interrupts_.Wake();
    wake_.wait_for(lock, absl::ToChronoMilliseconds(pause), [&] { return stopping_ || subtrees_by_ != by; });
  }
}

void TopPoller::PollBrokers() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || report_.overview.ok(); });
    if (stopping_) return;
    const bool quorum = report_.overview->quorum();
    lock.unlock();
    BrokerReports brokers = monitor_.Read(quorum, [this] {
      const std::lock_guard guard(mutex_);
      return stopping_;
    });
    absl::Duration pause;
    for (const BrokerReport& report : brokers.value_or(std::vector<BrokerReport>()))
      pause += kPausePerPartition * static_cast<int64_t>(report.partitions);
    pause = std::max(interval_, std::clamp(pause, kBrokersPauseMin, kBrokersPauseMax));
    lock.lock();
    report_.brokers = std::move(brokers);
    changed_ = true;
    interrupts_.Wake();
    wake_.wait_for(lock, absl::ToChronoMilliseconds(pause), [this] { return stopping_; });
  }
}

}  // namespace synod::cli
