#include "broker/tools/client/lagging.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/printable.h"

namespace synod::kafka {
namespace {

constexpr size_t kMaxStallShown = 300;
constexpr double kMegabyte = 1'000'000;

// Empty: it advances. nullopt: its broker has not said.
std::optional<std::string> StallOf(const LaggingFollowers& lagging, const LaggingFollowers::Follower& follower) {
  const auto report = lagging.reports.find(follower.id);
  if (report == lagging.reports.end()) return std::nullopt;
  if (!report->second.sizes.contains(follower.name)) return "is not open";
  const auto stall = report->second.stalls.find(follower.name);
  return stall == report->second.stalls.end() ? std::nullopt : std::optional(stall->second);
}

// 0 if it is not known.
int64_t SizeOn(const LaggingFollowers& lagging, int32_t id, const broker::TopicPartition& name) {
  const auto report = lagging.reports.find(id);
  return report != lagging.reports.end() && report->second.sizes.contains(name) ? report->second.sizes.at(name) : 0;
}

}  // namespace

LaggingFollowers::Explanation LaggingFollowers::Explain() const {
  Explanation explanation;
  size_t stuck = 0, advancing = 0;
  double bytes = 0;  // a sum of what brokers say must not overflow
  for (const Follower& follower : followers) {
    const std::optional<std::string> stall = StallOf(*this, follower);
    if (!stall.has_value()) continue;
    if (stall->empty()) {
      ++advancing;
      bytes += static_cast<double>(std::max<int64_t>(
          SizeOn(*this, follower.leader, follower.name) - SizeOn(*this, follower.id, follower.name), 0));
    } else if (++stuck == 1) {
      explanation.stuck = absl::StrCat(" The replica of ", Printable(follower.name.ToString()), " on broker ",
                                       follower.id, " ", Printable(stall->substr(0, kMaxStallShown)), ".");
      explanation.advice =
          absl::StrCat("Check the logs of broker ", follower.id, " and of its leader, broker ", follower.leader,
                       ", and see docs/troubleshooting.md#partitions-are-offline-or-under-replicated.");
    }
  }
  if (stuck > 1) absl::StrAppend(&explanation.stuck, " In all, ", stuck, " replicas do not advance.");
  if (stuck > 0) return explanation;
  if (advancing < followers.size()) return {"", "If this lasts, check the brokers' logs."};
  return {"", absl::StrFormat("Wait for the replicas to catch up; they lack about %.1f MB.", bytes / kMegabyte)};
}

}  // namespace synod::kafka
