// Who may lead when no member of the in-sync set has stayed registered, so that any log may be outdated (B26, B31).
// Pure.
//
// A *holder* is a member of the in-sync set or an eligible replica. It has every committed record, unless its disk was
// replaced or is outdated. So the more recent of two holders' logs has them all, unless both are outdated. A sole
// member's state also says where its log ended when the last follower left.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/controller/election.h"
#include "broker/controller/recovery_rule.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"

namespace synod::broker::controller {

// What becomes of an absent holder that matters only if a running one is outdated.
enum class Absence : uint8_t {
  kAwaitedForEver,  // synod.absent.replica.wait.ms=-1
  kAwaited,
  kWaitIsOver
};

inline Absence AbsenceUnder(const BrokerOptions& options) {
  return options.absent_replica_wait == absl::InfiniteDuration() ? Absence::kAwaitedForEver : Absence::kAwaited;
}

struct Comparison {
  enum class Loss : uint8_t {
    kNone,                 // unless a disk is outdated, and nothing shows it
    kSoleMemberOutdated,   // what it committed alone
    kDamagedLog,           // what damage took from the end of the holders' logs; one that returns in time takes over
    kNoCompleteLogIsKnown  // an unclean election
  };

  std::vector<BrokerId> current;              // they have the most recent log; empty: the partition waits
  std::map<BrokerId, std::string> waits_for;  // with the reason
  std::vector<BrokerId> left_out;             // of `without`: those that it would have waited for
  bool unclean = false;                       // a log that was not compared may have records that theirs lack
  Loss loss = Loss::kNone;
  bool awaits_reports = false;                   // of registered brokers
  bool depends_on_wait = false;                  // the result differs between kAwaited and kWaitIsOver
  std::map<BrokerId, std::string> holders = {};  // with their log directory ids; not those known to lack records
};

// `without`: the operator has given up on these brokers. `unclean`: only reports that are about to come are waited for.
// nullopt: no running replica has a log, or is about to report one.
std::optional<Comparison> CompareLogs(const cluster::PartitionInfo& partition, const ReplicaReports& reports,
                                      const Brokers& brokers, const std::vector<BrokerId>& without, bool unclean,
                                      Absence absence = Absence::kAwaitedForEver);

// The state under which one of `comparison.current` leads. REQUIRES: there is one.
cluster::PartitionState StateAfter(const Comparison& comparison, const cluster::PartitionInfo& partition,
                                   const ReplicaReports& reports, const Brokers& brokers, ElectionRules rules);

}  // namespace synod::broker::controller
