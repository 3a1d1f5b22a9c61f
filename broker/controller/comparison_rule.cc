#include "broker/controller/comparison_rule.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/mixed_cluster.h"
#include "broker/cluster/wait_reasons.h"

namespace synod::broker::controller {
namespace {

using cluster::MostRecent;
using cluster::ReplicaReport;
using cluster::ReportedLogs;
using cluster::wait_reason::kAwaitedBriefly;
using cluster::wait_reason::kNotReported;

bool Reaches(const ReplicaReport& log, const cluster::LogPosition& position) {
  return log.end_offset >= position.offset && (log.last_epoch == kNoEpoch || log.last_epoch >= position.epoch);
}

// Whether `log` has every committed record of a log that ends at `end`. Reaching it is not enough for a replica that
// was out of sync: its later epoch may have replaced records that were committed afterwards.
bool Covers(const ReplicaReport& log, const cluster::LogPosition& end) {
  if (log.high_watermark >= end.offset) return true;
  if (end.epoch == kNoEpoch || end.epoch == log.last_epoch) return log.end_offset >= end.offset;
  return std::ranges::any_of(log.earlier_epochs, [&end](const cluster::LogPosition& earlier) {
    return earlier.epoch == end.epoch && earlier.offset >= end.offset;
  });
}

template <typename Predicate>
ReportedLogs LogsWhere(ReportedLogs logs, Predicate keep) {
  std::erase_if(logs, [&keep](const auto& log) { return !keep(log.first, *log.second); });
  return logs;
}

ReportedLogs SoundLogs(const ReportedLogs& logs) {
  return LogsWhere(logs, [](BrokerId, const ReplicaReport& log) { return !log.damaged; });
}

// One decision.
class ComparisonRule {
 public:
  ComparisonRule(const cluster::PartitionInfo& partition, const ReplicaReports& reports, const Brokers& brokers)
      : partition_(partition), state_(*partition.state), brokers_(brokers) {
    for (const BrokerId id : state_.isr) Ask(id, reports);
    for (const BrokerId id : partition_.replicas) Ask(id, reports);
    for (const BrokerId id : state_.isr) {
      const auto then = state_.registrations.find(id);
      if (then != state_.registrations.end()) AddHolder(id, then->second.log_dir_id);
    }
    for (const auto& [id, log_dir_id] : state_.eligible) {
      if (Contains(partition_.replicas, id)) AddHolder(id, log_dir_id);
    }
    holders_logs_ = LogsWhere(logs_, [this](BrokerId id, const ReplicaReport&) { return holders_.contains(id); });
    IgnoreLogsThatMissedARewind();
    for (const auto& [id, log] : holders_logs_) {
      if (IsKnownToBeOutdated(id, *log)) holders_.erase(id);
    }
  }

  bool HasNothingToCompare() const {
    return logs_.empty() && !HasMemberWithItsDisk(partition_, brokers_) &&
           std::ranges::none_of(missing_, [](const auto& broker) { return broker.second == kNotReported; });
  }

  Comparison Decide(const std::vector<BrokerId>& without, bool unclean, Absence absence) const {
    Comparison result;
    const Plan plan = MakePlan(absence);
    bool lacks_a_log = false;
    for (const auto& [id, reason] : plan.needs) {
      const bool comes = reason == kNotReported;
      const bool brief = reason == kAwaitedBriefly;
      result.depends_on_wait |= brief;
      lacks_a_log |= !comes;
      if (!comes && !logs_.empty() && (unclean || (brief && absence == Absence::kWaitIsOver))) continue;
      if (!logs_.empty() && Contains(without, id)) {
        result.left_out.push_back(id);
      } else {
        result.waits_for.emplace(id, reason);
        result.awaits_reports |= comes;
      }
    }
    if (!result.waits_for.empty()) return result;
    for (const auto& [id, log] : plan.best) result.current.push_back(id);
    result.loss = plan.loss;
    result.unclean = lacks_a_log || !result.left_out.empty() || plan.loss == Comparison::Loss::kNoCompleteLogIsKnown ||
                     (HasSoleMember() && missing_.contains(state_.isr.front()));
    if (plan.loss != Comparison::Loss::kNone) return result;
    result.holders = holders_;
    // A damaged holder that leads reports what it may lack (B47). A sound replica in its place knows nothing of that.
    const bool sound_leader = !SoundLogs(plan.best).empty();
    const bool did_not_wait = unclean && lacks_a_log;
    if (sound_leader ? plan.all_holders_damaged : did_not_wait) result.loss = Comparison::Loss::kDamagedLog;
    return result;
  }

 private:
  using Reasons = std::map<BrokerId, std::string_view>;
  struct Plan {
    ReportedLogs best;  // who leads if nobody is waited for any more
    Reasons needs;
    Comparison::Loss loss = Comparison::Loss::kNone;
    bool all_holders_damaged = false;  // of those that have reported
  };

  bool HasSoleMember() const { return state_.isr.size() == 1; }

  // The cases are the rows of the table in docs/internals/elections.md.
  Plan MakePlan(Absence absence) const {
    const ReportedLogs complete =
        LogsWhere(holders_logs_, [this](BrokerId id, const ReplicaReport&) { return holders_.contains(id); });
    if (const BrokerId sole = state_.isr.front(); HasSoleMember() && complete.contains(sole))
      return {{*complete.find(sole)}, {}};
    const ReportedLogs sound = SoundLogs(complete);
    const bool two_logs = !sound.empty() && SoundLogs(holders_logs_).size() >= 2;
    // A report that is about to come costs little time, and covers another outdated log.
    Reasons needs;
    for (const auto& [id, reason] : missing_) {
      if (reason == kNotReported && (!two_logs || holders_.contains(id))) needs[id] = reason;
    }
    if (two_logs && !HasSoleMember()) return {MostRecent(sound), needs};

    const bool member_reported =
        std::ranges::any_of(state_.isr, [this](BrokerId id) { return holders_logs_.contains(id); });
    const ReportedLogs at_position = LogsAtThePosition(sound, member_reported);
    if (state_.eligible.empty() && !at_position.empty())
      return {MostRecent(at_position), needs, Comparison::Loss::kSoleMemberOutdated};
    if (complete.empty() && at_position.empty()) return PlanWithoutACompleteLog(member_reported);

    const bool proven = two_logs || !at_position.empty();
    const bool may_go_on = absence != Absence::kAwaitedForEver && 2 * logs_.size() >= partition_.replicas.size();
    bool holder_absent = false;
    for (const auto& [id, reason] : missing_) {
      if (!holders_.contains(id) || reason == kNotReported) continue;
      holder_absent = true;
      if (proven && (may_go_on || !Contains(state_.isr, id))) continue;
      needs[id] = may_go_on && !sound.empty() ? kAwaitedBriefly : reason;
    }
    if (!at_position.empty()) return {MostRecent(at_position), needs};
    return {Improved(MostRecent(!sound.empty() && (proven || holder_absent) ? sound : complete)), needs,
            Comparison::Loss::kNone, sound.empty()};
  }

  // Any replica may have more. One that has lost its disk is given up without an operator only if a member is back.
  Plan PlanWithoutACompleteLog(bool member_reported) const {
    Reasons needs = missing_;
    for (const BrokerId id : state_.isr) {
      if (!member_reported && !holders_.contains(id)) needs.emplace(id, cluster::wait_reason::kLostLog);
    }
    return {MostRecent(logs_), needs, Comparison::Loss::kNoCompleteLogIsKnown};
  }

  // The sound logs that have all that the sole member committed before it was left alone. That is enough if it has
  // committed nothing since, or if its own log is known to lack those records.
  ReportedLogs LogsAtThePosition(const ReportedLogs& sound_holders, bool member_reported) const {
    if (!HasSoleMember() || state_.alone_at.offset == 0 || (state_.eligible.empty() && !member_reported)) return {};
    ReportedLogs found =
        LogsWhere(sound_holders, [this](BrokerId, const ReplicaReport& log) { return Reaches(log, state_.alone_at); });
    if (!found.empty()) return found;
    return LogsWhere(SoundLogs(logs_), [this](BrokerId, const ReplicaReport& log) {
      if (log.high_watermark < 0) return Reaches(log, state_.alone_at);  // reported by release 0.4
      return Covers(Vouched(log), state_.alone_at);
    });
  }

  // The holders that were chosen may be outdated. Another replica takes their place if that can lose no record, and
  // bring back none that was deleted.
  ReportedLogs Improved(const ReportedLogs& chosen) const {
    const ReplicaReport& best = *chosen.begin()->second;
    const ReportedLogs better = LogsWhere(SoundLogs(logs_), [&](BrokerId id, const ReplicaReport& log) {
      return !holders_logs_.contains(id) && IsOlderLog(best, log) &&
             (state_.start.has_value() || !cluster::MayHaveMissedDeletion(log, best)) &&
             Covers(Vouched(log), {best.last_epoch, best.end_offset});
    });
    return better.empty() ? chosen : MostRecent(better);
  }

  // Such a log looks more recent than the holders', and has a higher watermark, because of the very records that
  // `synod link rewind` removed (C3). A holder's log always counts: the rewind may have been withdrawn.
  void IgnoreLogsThatMissedARewind() {
    int32_t rewound_in = 0;
    for (const auto& [id, log] : holders_logs_) rewound_in = std::max(rewound_in, log->rewound_in);
    logs_ = LogsWhere(logs_, [&](BrokerId id, const ReplicaReport& log) {
      return holders_logs_.contains(id) || log.rewound_in >= rewound_in;
    });
  }

  // A high watermark from before an unclean election or a recovery may count records that were given up.
  ReplicaReport Vouched(ReplicaReport log) const {
    if (log.last_epoch < std::max(state_.unclean_epoch, state_.recovered.epoch)) log.high_watermark = 0;
    return log;
  }

  bool IsKnownToBeOutdated(BrokerId id, const ReplicaReport& log) const {
    // While replicas are eligible, nothing is committed beyond the stored position.
    const bool complete = HasSoleMember() && !state_.eligible.empty() && state_.alone_at.offset > 0 &&
                          Covers(Vouched(log), state_.alone_at);
    if (log.outdated && !complete) return true;
    if (HasSoleMember() && id == state_.isr.front()) return !Reaches(log, state_.alone_at);
    return (HasSoleMember() && log.end_offset < state_.eligible_offset) ||
           std::ranges::any_of(SoundLogs(logs_), [&](const auto& other) {
             return Vouched(*other.second).high_watermark > log.end_offset;
           });
  }

  void Ask(BrokerId id, const ReplicaReports& reports) {
    const auto broker = brokers_.find(id);
    const auto report = reports.find(id);
    const bool reported = report != reports.end() && report->second != nullptr;
    if (broker == brokers_.end()) {
      missing_[id] = cluster::wait_reason::kOffline;
    } else if (Contains(partition_.offline, id) || (reported && report->second->end_offset < 0)) {
      missing_[id] = cluster::wait_reason::kUnreadable;
    } else if (reported) {
      logs_[id] = report->second;
    } else if (cluster::ReportsItsLog(partition_, broker->second)) {
      missing_[id] = kNotReported;
    }
  }

  void AddHolder(BrokerId id, const std::string& log_dir_id) {
    const auto broker = brokers_.find(id);
    const bool replaced = broker != brokers_.end() && broker->second.registration.log_dir_id != log_dir_id;
    if (!replaced && log_dir_id != cluster::kLostLogDirId) holders_[id] = log_dir_id;
  }

  const cluster::PartitionInfo& partition_;
  const cluster::PartitionState& state_;
  const Brokers& brokers_;
  ReportedLogs logs_;
  Reasons missing_;
  std::map<BrokerId, std::string> holders_;  // without those that are known to be outdated
  ReportedLogs holders_logs_;                // with them
};

}  // namespace

std::optional<Comparison> CompareLogs(const cluster::PartitionInfo& partition, const ReplicaReports& reports,
                                      const Brokers& brokers, const std::vector<BrokerId>& without, bool unclean,
                                      Absence absence) {
  if (cluster::LeadsWithoutComparison(partition, brokers)) return std::nullopt;
  const ComparisonRule rule(partition, reports, brokers);
  if (rule.HasNothingToCompare()) return std::nullopt;
  return rule.Decide(without, unclean, absence);
}

cluster::PartitionState StateAfter(const Comparison& comparison, const cluster::PartitionInfo& partition,
                                   const ReplicaReports& reports, const Brokers& brokers, ElectionRules rules) {
  rules.current = comparison.current;
  rules.new_epoch = true;
  cluster::PartitionState next = *NextState(partition, brokers, rules);
  // A broker that was not waited for then sets aside what it must truncate (B28).
  if (comparison.unclean) {
    next.unclean_epoch = next.leader_epoch;
    next.unclean_accepted = rules.requested || !comparison.left_out.empty();
  }
  const bool gave_up = comparison.loss == Comparison::Loss::kNoCompleteLogIsKnown;
  if (!gave_up && Contains(partition.state->isr, next.leader) && comparison.holders.contains(next.leader)) return next;

  const cluster::BrokerInfo& leader = brokers.at(next.leader);
  const ReplicaReport& log = *reports.at(next.leader);
  next.isr = {next.leader};
  next.registrations = {{next.leader, leader.registration}};
  next.alone_at = {};
  if (!gave_up && log.end_offset > 0) next.alone_at = {log.last_epoch, log.end_offset};
  next.eligible = comparison.holders;
  next.eligible.erase(next.leader);
  // The leader could resign in favour of an eligible replica, and that one may lack committed records.
  // A log that cannot be read now is not known to lack any (B27).
  std::erase_if(next.eligible, [&](const auto& holder) {
    const ReplicaReport* const other = reports.contains(holder.first) ? reports.at(holder.first) : nullptr;
    return !log.damaged && other != nullptr && other->damaged && other->end_offset >= 0;
  });
  if (!leader.features.contains(cluster::kEligibleReplicasFeature)) next.eligible.clear();
  if (next.eligible.empty()) next.eligible_offset = 0;
  return next;
}

}  // namespace synod::broker::controller
