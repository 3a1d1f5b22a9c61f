#include "coordinator/base/stall_tracker.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod {

StallTracker::Operation::Operation(StallTracker* tracker)
    : tracker_(tracker), start_(tracker == nullptr ? absl::ZeroDuration() : tracker->Begin()) {}

StallTracker::Operation::~Operation() {
  if (tracker_ != nullptr) tracker_->End(start_);
}

StallTracker::StallTracker(const Clock* clock, absl::Duration slow, std::string subject, std::string advice)
    : clock_(clock), slow_(slow), subject_(std::move(subject)), advice_(std::move(advice)) {}

absl::Duration StallTracker::Begin() {
  const std::lock_guard lock(mutex_);
  return running_.emplace_back(clock_->Monotonic());
}

void StallTracker::End(absl::Duration start) {
  const std::lock_guard lock(mutex_);
  const auto found = std::find(running_.begin(), running_.end(), start);
  SYNOD_CHECK(found != running_.end());
  running_.erase(found);
  const absl::Duration now = clock_->Monotonic();
  if (now - start >= slow_) Warn("stalled", start, now);
}

void StallTracker::ReportHang() {
  const std::lock_guard lock(mutex_);
  const absl::Duration now = clock_->Monotonic();
  if (running_.empty() || now - std::max(running_.front(), hang_reported_at_) < kHanging) return;
  hang_reported_at_ = now;
  Warn("has been stalled", running_.front(), now);
}

void StallTracker::Warn(const char* verb, absl::Duration start, absl::Duration now) {
  const std::optional<uint64_t> suppressed = limiter_.Admit(absl::ToChronoNanoseconds(now));
  if (!suppressed) return;
  SLOG_WARN("{} {} for {} ms; {}{}", subject_, verb, absl::ToInt64Milliseconds(now - start), advice_,
            *suppressed == 0 ? std::string() : absl::StrCat(" (", *suppressed, " similar messages were suppressed)"));
}

}  // namespace synod
