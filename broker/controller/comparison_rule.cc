#include "broker/controller/comparison_rule.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace synod::broker::controller {
namespace {

constexpr std::string_view kNotReported = "has not reported";

// A log whose records were all deleted has no epoch, and ends at a committed offset.
bool IsOlderLog(const cluster::ReplicaReport& a, const cluster::ReplicaReport& b) {
  if (a.last_epoch != b.last_epoch && a.last_epoch != kNoEpoch && b.last_epoch != kNoEpoch)
    return a.last_epoch < b.last_epoch;
  return std::pair(a.end_offset, !a.damaged) < std::pair(b.end_offset, !b.damaged);
}

bool Reaches(const cluster::ReplicaReport& log, const cluster::LogPosition& position) {
  return log.end_offset >= position.offset && (log.last_epoch == kNoEpoch || log.last_epoch >= position.epoch);
}

// One decision.
class ComparisonRule {
 public:
  ComparisonRule(const cluster::PartitionInfo& partition, const ReplicaReports& reports, const Brokers& brokers)
      : partition_(partition), state_(*partition.state), reports_(reports), brokers_(brokers) {}

  Comparison Decide(const std::vector<BrokerId>& without, bool unclean) {
    const bool proven = state_.isr.size() == 1 ? AskForTheSoleMember() : AskTheMembers();
    Comparison result;
    for (const auto& [id, reason] : missing_) {
      // A report that is about to come costs little time, and covers a second outdated log.
      if (!logs_.empty() && reason != kNotReported && (proven || unclean)) continue;
      if (!logs_.empty() && Contains(without, id)) {
        result.left_out.push_back(id);
      } else {
        result.waits_for.emplace(id, reason);
      }
    }
    if (!result.waits_for.empty()) return result;
    result.unclean = !proven && !missing_.empty();
    if (proven && logs_.size() > 1) std::erase_if(logs_, [](const auto& log) { return log.second->damaged; });
    const cluster::ReplicaReport* best = nullptr;
    for (const auto& [id, log] : logs_) {
      if (best == nullptr || IsOlderLog(*best, *log)) best = log;
    }
    for (const auto& [id, log] : logs_) {
      if (!IsOlderLog(*log, *best)) result.current.push_back(id);
    }
    return result;
  }

 private:
  // Both return whether one of the reported logs is known to have every committed record.
  bool AskTheMembers() {
    for (const BrokerId id : state_.isr) {
      if (!HasLostItsLog(id)) Ask(id);
    }
    return std::ranges::count_if(logs_, [](const auto& log) { return !log.second->damaged; }) >= 2;
  }
  bool AskForTheSoleMember() {
    Ask(state_.isr.front());
    if (logs_.empty()) return false;
    if (Reaches(*logs_.begin()->second, state_.alone_at)) return true;
    for (const BrokerId id : partition_.replicas) Ask(id);
    return std::ranges::any_of(
        logs_, [this](const auto& log) { return !log.second->damaged && Reaches(*log.second, state_.alone_at); });
  }

  void Ask(BrokerId id) {
    const auto report = reports_.find(id);
    const bool reported = report != reports_.end() && report->second != nullptr;
    if (!brokers_.contains(id)) {
      missing_[id] = "is offline";
    } else if (Contains(partition_.offline, id) || (reported && report->second->end_offset < 0)) {
      missing_[id] = "cannot read its log";
    } else if (!reported) {
      missing_[id] = kNotReported;
    } else {
      logs_[id] = report->second;
    }
  }

  bool HasLostItsLog(BrokerId id) const {
    const auto then = state_.registrations.find(id);
    if (then == state_.registrations.end() || then->second.log_dir_id == cluster::kLostLogDirId) return true;
    const auto broker = brokers_.find(id);
    return broker != brokers_.end() && !HasSameDisk(state_, broker->second);
  }

  const cluster::PartitionInfo& partition_;
  const cluster::PartitionState& state_;
  const ReplicaReports& reports_;
  const Brokers& brokers_;
  std::map<BrokerId, const cluster::ReplicaReport*> logs_;
  std::map<BrokerId, std::string_view> missing_;  // with the reason
};

}  // namespace

std::optional<Comparison> CompareLogs(const cluster::PartitionInfo& partition, const ReplicaReports& reports,
                                      const Brokers& brokers, const std::vector<BrokerId>& without, bool unclean) {
  if (!HasMemberWithItsDisk(partition, brokers)) return std::nullopt;
  return ComparisonRule(partition, reports, brokers).Decide(without, unclean);
}

}  // namespace synod::broker::controller
