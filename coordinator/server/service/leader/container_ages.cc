#include "coordinator/server/service/leader/container_ages.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"

namespace synod::service {

ContainerAges::ContainerAges(absl::Duration interval)
    : interval_us_(static_cast<uint64_t>(absl::ToInt64Microseconds(interval))) {}

std::vector<ContainerAges::Mark> ContainerAges::Decode(std::string_view setting) {
  std::vector<Mark> marks;
  for (const absl::string_view word : absl::StrSplit(Sv(setting), ' ')) {
    const std::pair<absl::string_view, absl::string_view> fields = absl::StrSplit(word, ':');
    const Mark previous = marks.empty() ? Mark{Zxid(0)} : marks.back();
    int64_t zxid = 0;
    uint64_t clock_us = 0;
    if (!absl::SimpleAtoi(fields.first, &zxid) || !absl::SimpleAtoi(fields.second, &clock_us)) break;
    if (Zxid(zxid) <= previous.zxid || clock_us < previous.log_clock_us || marks.size() == kMarksMax) break;
    marks.push_back({Zxid(zxid), clock_us});
  }
  return marks;
}

void ContainerAges::Load(std::string_view setting) { marks_ = Decode(setting); }

std::string ContainerAges::Encode() const {
  std::string text;
  for (const Mark& mark : marks_)
    absl::StrAppend(&text, text.empty() ? "" : " ", mark.zxid.value(), ":", mark.log_clock_us);
  return text;
}

bool ContainerAges::IsAheadOf(std::string_view setting) const {
  if (marks_.empty()) return false;
  const std::vector<Mark> saved = Decode(setting);
  return saved.empty() || saved.back().zxid < marks_.back().zxid;
}

void ContainerAges::Observe(Zxid last_idle, uint64_t log_clock_us) {
  if (last_idle <= (marks_.empty() ? Zxid(0) : marks_.back().zxid)) return;
  if (!marks_.empty() && log_clock_us < marks_.back().log_clock_us) return;
  marks_.push_back({last_idle, log_clock_us});
  // Of the marks that are due, the last covers the others.
  while (marks_.size() > 1 && IsDue(marks_[1], log_clock_us)) marks_.erase(marks_.begin());
  if (marks_.size() > kMarksMax) DropLeastUsefulMark();
  SYNOD_CHECK_LE(marks_.size(), kMarksMax);
}

Zxid ContainerAges::DueThrough(uint64_t log_clock_us) const {
  Zxid through(0);
  for (const Mark& mark : marks_) {
    if (IsDue(mark, log_clock_us)) through = mark.zxid;
  }
  return through;
}

bool ContainerAges::IsDue(const Mark& mark, uint64_t log_clock_us) const {
  return log_clock_us >= mark.log_clock_us && log_clock_us - mark.log_clock_us >= interval_us_;
}

// The containers of a dropped mark count from the next one. They became idle after the mark before it, so the distance
// between these two neighbors bounds their delay.
void ContainerAges::DropLeastUsefulMark() {
  const auto delay = [this](size_t i) { return marks_[i + 1].log_clock_us - marks_[i - 1].log_clock_us; };
  size_t least = 1;
  for (size_t i = 2; i + 1 < marks_.size(); ++i) {
    if (delay(i) < delay(least)) least = i;
  }
  marks_.erase(marks_.begin() + static_cast<std::ptrdiff_t>(least));
}

}  // namespace synod::service
