#include "coordinator/server/inspect/health.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "coordinator/base/health_summaries.h"
#include "coordinator/base/printable.h"
#include "coordinator/server/inspect/limits.h"

namespace synod::inspect {
namespace {

using Finding = std::optional<v1::EnsembleHealth>;
using Ids = std::vector<uint32_t>;

constexpr uint64_t kLongElectionMs = 10'000;
constexpr absl::Duration kClockDifferenceMax = absl::Minutes(1);
constexpr char kSeeDown[] = " See docs/troubleshooting.md#a-coordinator-is-down.";
constexpr char kSeeSlow[] = " See docs/troubleshooting.md#slow-disks-and-stalls.";
constexpr char kSeeCatchUp[] = " See docs/troubleshooting.md#a-coordinator-does-not-catch-up.";
constexpr char kSeeFullDisk[] = " See docs/runbooks.md#full-disk.";
constexpr char kSeeMajority[] = " See docs/runbooks.md#lost-majority.";

v1::EnsembleHealth HealthOf(const char* level, std::string summary, std::string advice) {
  v1::EnsembleHealth health;
  health.set_level(level);
  health.set_summary(std::move(summary));
  health.set_advice(std::move(advice));
  return health;
}

template <typename Predicate>
Ids ServersWhere(const EnsembleView& view, Predicate predicate) {
  Ids ids;
  for (const ServerView& server : view.servers) {
    if (predicate(server)) ids.push_back(server.id);
  }
  return ids;
}

template <typename Field>
Ids ServersReporting(const EnsembleView& view, Field field) {
  return ServersWhere(view, [field](const ServerView& s) { return s.state != nullptr && (s.state->*field)() != 0; });
}

// "server 1", "servers 1, 2 and 3". REQUIRES an id.
std::string Named(const Ids& ids) {
  if (ids.size() == 1) return absl::StrCat("server ", ids[0]);
  return absl::StrCat("servers ", absl::StrJoin(ids.begin(), ids.end() - 1, ", "), " and ", ids.back());
}

// "Server 1 is", "Servers 1 and 2 are".
std::string Subject(const Ids& ids, const char* singular = "is", const char* plural = "are") {
  return absl::StrCat("S", Named(ids).substr(1), " ", ids.size() == 1 ? singular : plural);
}

std::string Tolerance(const EnsembleView& view) {
  const uint32_t count = view.failures_tolerated();
  if (count == 0) return "one more failure will stop the ensemble";
  return absl::StrCat("the ensemble tolerates ", count, count == 1 ? " more failure" : " more failures");
}

Finding CheckOwnMembership(const EnsembleView& view) {
  if (view.own->superseded()) {
    return HealthOf("critical", "This server belongs to an ensemble that was replaced by a restore or recovery.",
                    absl::StrCat("Stop it, run `synod-coordinator --rejoin FILE`, and start it again.", kSeeMajority));
  }
  if (view.own->removed()) {
    return HealthOf("critical", "This server was removed from the ensemble and serves no clients.",
                    absl::StrCat("Ask another server, and stop this one.", kSeeDown));
  }
  if (view.own->role() != "starting" || view.leader) return std::nullopt;
  return HealthOf("critical", "This server has not joined an ensemble yet.",
                  "Start the other servers, and check that their server lines are the same and that their peer ports "
                  "are reachable. See docs/runbooks.md#form-an-ensemble. If it has lost its data, run `synod ensemble "
                  "status` with all servers in --servers.");
}

// D15. Servers with another history exchange no inspection messages, so each side reports what it sees itself.
Finding CheckHistories(const EnsembleView& view) {
  constexpr char kCause[] = "A server was probably started from an old copy of its data. ";
  constexpr char kSeeDiverged[] = " See docs/backup.md#diverged-coordinators.";
  const auto choice = [&](const Ids& ids) {
    return absl::StrCat(kCause, "To keep the others' history, stop ", Named(ids),
                        ", run `synod-coordinator --rejoin FILE` there, and start ", ids.size() == 1 ? "it" : "them",
                        " again. To keep that of server ", ids[0],
                        ", stop all servers, run `synod-coordinator --recover FILE` on it and `--rejoin FILE` on the "
                        "others, and start them.",
                        kSeeDiverged);
  };
  if (view.own->diverged()) {
    return HealthOf("critical",
                    absl::StrCat("Server ", view.self,
                                 " has committed writes that the other servers lack, and has stopped serving."),
                    choice({view.self}));
  }
  for (const ServerView& server : view.servers) {
    if (server.state == nullptr || server.state->diverged_peers().empty()) continue;
    const Ids ids(server.state->diverged_peers().begin(), server.state->diverged_peers().end());
    const std::string summary = absl::StrCat(Subject(ids, "has", "have"), " committed writes that ",
                                             view.leader ? "the ensemble" : Named({server.id}), " lacks");
    if (view.leader) return HealthOf("critical", summary + ".", choice(ids));
    return HealthOf(
        "critical", summary + ", and there is no quorum.",
        absl::StrCat(
            kCause,
            "To choose a history, stop all servers, compare them with `synod-coordinator --recover --dry-run FILE`, "
            "run `--recover FILE` on one and `--rejoin FILE` on the others, and start them.",
            kSeeDiverged));
  }
  return std::nullopt;
}

Finding CheckQuorum(const EnsembleView& view) {
  if (view.leader) return std::nullopt;
  if (view.voters_up >= view.majority()) {
    if (view.own->leaderless_ms() < kLongElectionMs)
      return HealthOf("warning", "A leader election is in progress.", "Wait a few seconds; clients retry meanwhile.");
    return HealthOf("critical",
                    absl::StrCat("No leader has been elected for ", view.own->leaderless_ms() / 1000,
                                 " seconds, although ", view.voters_up, " of ", view.voters, " voters are reachable."),
                    absl::StrCat("Check the servers' logs and disks, and the network between them.", kSeeSlow));
  }
  const Ids slow = ServersWhere(view, [](const ServerView& s) { return s.voter && s.slow; });
  if (view.voters_up + slow.size() >= view.majority()) {
    return HealthOf(
        "critical",
        absl::StrCat(Subject(slow), " connected, but too slow to answer, so this server cannot confirm a quorum."),
        absl::StrCat("Ask another server, and check the network and the load of the servers.", kSeeCatchUp));
  }
  const Ids down = ServersWhere(view, [](const ServerView& s) { return s.voter && !s.up; });
  if (down.empty())
    return HealthOf("critical", "This server knows no voters.", absl::StrCat("Read its log.", kSeeDown));
  const uint32_t needed = view.majority() - view.voters_up;
  // No server can tell dead peers from unreachable ones.
  return HealthOf("critical",
                  absl::StrCat("No quorum: this server reaches ", view.voters_up, " of ", view.voters,
                               " voters, and needs ", view.majority(), "."),
                  absl::StrCat("Start ", needed < down.size() ? absl::StrCat("at least ", needed, " of ") : "",
                               Named(down), ". If ", down.size() == 1 ? "it is" : "they are",
                               " running, the cause is lost data or the network: run `synod ensemble status` with all "
                               "servers in --servers, and check the peer ports.",
                               kSeeMajority));
}

Finding CheckWrites(const EnsembleView& view) {
  if (!ServersReporting(view, &v1::PeerState::writes_stopped).empty()) {
    return HealthOf("critical", "Writes are stopped, because no majority of the servers has the same data.",
                    "Compare the servers with `synod ensemble digest`. See docs/troubleshooting.md#writes-stopped.");
  }
  if (view.best->waiting_to_serve()) {
    return HealthOf("critical", "The new or restored ensemble does not serve clients yet.",
                    absl::StrCat("It reports: ", Printable(view.best->refusal()), ". See docs/runbooks.md#restore."));
  }
  if (!view.best->refusing_growth()) return std::nullopt;
  const Ids low = ServersWhere(view, [](const ServerView& s) { return s.voter && s.state && s.state->disk_low(); });
  if (view.voters - low.size() < view.majority()) {
    return HealthOf("critical", "Writes that add data are refused, because too many voters are low on disk space.",
                    absl::StrCat("Free disk space on ", Named(low), ".", kSeeFullDisk));
  }
  return HealthOf("critical", kTreeIsFullSummary,
                  "Delete znodes that are not needed, or raise memoryLimitMb, and check the disks. See "
                  "docs/troubleshooting.md#the-memory-limit-is-near.");
}

// D16
Finding CheckLosses(const EnsembleView& view) {
  const Ids ids = ServersWhere(
      view, [](const ServerView& s) { return s.state != nullptr && !s.state->report().problem().empty(); });
  if (ids.empty()) return std::nullopt;
  return HealthOf("warning",
                  absl::StrCat(Subject(ids, "has", "have"),
                               " formed an empty ensemble after losing data, because formWithoutPeers is set."),
                  absl::StrCat("Restore a backup, or accept the loss: remove formWithoutPeers, and restart ",
                               Named(ids), ". See docs/runbooks.md#restore."));
}

Finding CheckServersUp(const EnsembleView& view) {
  const bool slow_leader =
      absl::c_any_of(view.servers, [&](const ServerView& s) { return s.id == view.leader && s.slow; });
  if (!view.own->has_leader_id() && !slow_leader && view.own->refusal().empty() && view.own->role() != "starting") {
    return HealthOf("warning",
                    absl::StrCat("This server is cut off from the leader, server ", *view.leader,
                                 ", but the ensemble has a quorum."),
                    absl::StrCat("Check that the two can reach each other's peer ports.", kSeeDown));
  }
  const Ids down =
      ServersWhere(view, [](const ServerView& s) { return s.voter && !s.up && !s.slow && s.state == nullptr; });
  if (!down.empty()) {
    return HealthOf("warning", absl::StrCat(Subject(down), " down or unreachable; ", Tolerance(view), "."),
                    absl::StrCat("Start ", Named(down), ", or check the network and the peer ports.", kSeeDown));
  }
  const Ids apart = ServersWhere(view, [](const ServerView& s) { return s.voter && !s.up && !s.slow; });
  if (apart.empty() || slow_leader) return std::nullopt;
  return HealthOf("warning",
                  absl::StrCat(Subject(apart), " running but not following the leader; ", Tolerance(view), "."),
                  absl::StrCat("If this lasts, read the log of ", Named(apart),
                               ", and check the peer ports and the speed of the network.", kSeeDown));
}

// On a saturated link, a query waits behind the log or the snapshot that is being sent.
Finding CheckSlowAnswers(const EnsembleView& view) {
  const Ids ids = ServersWhere(view, [](const ServerView& s) { return s.slow; });
  if (ids.empty()) return std::nullopt;
  return HealthOf("warning", absl::StrCat(Subject(ids), " connected, but too slow to answer."),
                  absl::StrCat("Check the load of ", Named(ids),
                               " and the network to there. If a follower copies more "
                               "slowly than clients write, reduce the writes; a higher logRetainMb helps with bursts.",
                               kSeeCatchUp));
}

Finding CheckDisks(const EnsembleView& view) {
  if (const Ids ids = ServersReporting(view, &v1::PeerState::damaged_records); !ids.empty()) {
    return HealthOf("warning", absl::StrCat(Subject(ids, "has", "have"), " damaged log records that wait for repair."),
                    "Keep all servers running, so that the records can be copied from a peer, and check the disk. See "
                    "docs/runbooks.md#replace-a-disk.");
  }
  const Ids ids = ServersReporting(view, &v1::PeerState::disk_low);
  if (ids.empty()) return std::nullopt;
  return HealthOf("warning", absl::StrCat(Subject(ids), " low on disk space."),
                  absl::StrCat("Free some space before writes are refused.", kSeeFullDisk));
}

// L18
Finding CheckSlowDisks(const EnsembleView& view) {
  for (const ServerView& server : view.servers) {
    if (server.state == nullptr || server.state->slow_sync_ms() == 0) continue;
    return HealthOf("warning",
                    absl::StrCat("The log syncs of server ", server.id, " take ", server.state->slow_sync_ms(),
                                 " ms, far longer than those of the other servers."),
                    absl::StrCat("Check its disk. Writes will be that slow if another server fails.", kSeeSlow));
  }
  return std::nullopt;
}

// D7
Finding CheckOutrunFollowers(const EnsembleView& view) {
  const Ids ids = ServersWhere(view, [&view](const ServerView& s) {
    return (s.state != nullptr || s.slow) && absl::c_linear_search(view.best->outrun_peers(), s.id);
  });
  if (ids.empty()) return std::nullopt;
  return HealthOf(
      "warning", absl::StrCat(Subject(ids), " too slow to catch up before the leader deletes the missing log entries."),
      absl::StrCat("Check the network and the disk of ", Named(ids),
                   ", reduce the writes, or raise logRetainMb on all servers.", kSeeCatchUp));
}

// A voter that some servers are connected to and others are not is running, so the network is at fault.
Finding CheckLinks(const EnsembleView& view) {
  for (const ServerView& other : view.servers) {
    const auto servers_that_see = [&](bool connected) {
      return ServersWhere(view, [&](const ServerView& s) {
        return other.voter && s.voter && s.id != other.id && s.state != nullptr && s.state->role() != "starting" &&
               absl::c_any_of(s.state->members(), [&](const v1::PeerState::Member& member) {
                 return member.id() == other.id && member.connected() == connected;
               });
      });
    };
    const Ids cut = servers_that_see(false);
    if (cut.empty() || servers_that_see(true).empty()) continue;
    return HealthOf("warning",
                    absl::StrCat("Servers ", std::min(cut[0], other.id), " and ", std::max(cut[0], other.id),
                                 " cannot reach each other, but the ensemble has a quorum."),
                    "Check the network between their peer ports: the next election may need it. See "
                    "docs/troubleshooting.md#servers-cannot-reach-each-other.");
  }
  return std::nullopt;
}

// The overview is open to everybody, so it names no client.
Finding CheckSharedResources(const EnsembleView& view) {
  for (const ServerView& server : view.servers) {
    if (server.state == nullptr || server.state->short_resources().empty()) continue;
    const std::string& resource = server.state->short_resources(0);
    const Ids ids = ServersWhere(view, [&resource](const ServerView& s) {
      return s.state != nullptr && absl::c_linear_search(s.state->short_resources(), resource);
    });
    const ResourceText text = DescribeSharedResource(resource);
    return HealthOf("warning",
                    absl::StrCat(Subject(ids), " short of ", text.name, "; the largest holders will be refused first."),
                    absl::StrCat("Repair or limit the largest holder, which `synod limit list` names",
                                 text.key.empty() ? "" : ", or raise " + text.key,
                                 ". See docs/troubleshooting.md#a-shared-resource-is-short."));
  }
  return std::nullopt;
}

Finding CheckMembershipChange(const EnsembleView& view) {
  constexpr char kAdvice[] =
      "`synod ensemble members` shows the state of each server. See "
      "docs/troubleshooting.md#a-membership-change-does-not-finish.";
  if (view.best->membership_stalled())
    return HealthOf("warning", "A membership change is making no progress.", kAdvice);
  if (view.best->membership_changing()) return HealthOf("warning", "A membership change is in progress.", kAdvice);
  const Ids pending = ServersWhere(view, [](const ServerView& s) { return s.pending; });
  if (pending.empty()) return std::nullopt;
  return HealthOf("warning", absl::StrCat(Subject(pending, "has", "have"), " not finished joining the ensemble."),
                  kAdvice);
}

Finding CheckFollowers(const EnsembleView& view) {
  if (const Ids ids = ServersWhere(view, [](const ServerView& s) { return !s.up && s.state == nullptr; });
      !ids.empty()) {
    return HealthOf("warning", absl::StrCat(Subject(ids), " down or unreachable, but the quorum is not affected."),
                    absl::StrCat("Start ", Named(ids), ", or check the network and the peer ports.", kSeeDown));
  }
  if (const Ids ids = ServersWhere(view, [](const ServerView& s) { return !s.up; }); !ids.empty()) {
    return HealthOf(
        "warning", absl::StrCat(Subject(ids), " running but not following the leader; the quorum is not affected."),
        absl::StrCat("If this lasts, read the log of ", Named(ids), ", and check the peer ports.", kSeeDown));
  }
  if (const Ids ids = ServersWhere(view, [](const ServerView& s) { return !s.reachable; }); !ids.empty()) {
    return HealthOf("warning", absl::StrCat(Subject(ids), " up, but unreachable from this server."),
                    absl::StrCat("Check the peer ports: the next election may need this connection.", kSeeDown));
  }
  const Ids ids = ServersWhere(
      view, [](const ServerView& s) { return s.lagging() || (s.state != nullptr && !s.state->report().ready()); });
  if (ids.empty()) return std::nullopt;
  return HealthOf("warning", absl::StrCat(Subject(ids), " catching up."),
                  absl::StrCat("Wait. If the lag does not fall, check the disk and the network, or reduce the writes; "
                               "a higher logRetainMb helps with bursts.",
                               kSeeCatchUp));
}

Finding CheckMigration(const EnsembleView& view) {
  const std::string& phase = view.best->migration();
  if (phase == "awaiting") {
    return HealthOf("warning", "The ensemble waits for a migration from ZooKeeper and serves no clients.",
                    "Run `synod migrate`, or remove awaitMigration and restart. See docs/migration.md.");
  }
  if (phase != "mirroring" && phase != "finishing") return std::nullopt;
  return HealthOf("warning", "The ensemble is mirroring ZooKeeper and serves no clients yet.",
                  "Cut over with `synod migrate --finish`. See docs/migration.md#the-cut-over.");
}

// Counts only the difference that the time an answer took cannot explain.
Finding CheckClocks(const EnsembleView& view) {
  const ServerView* ahead = nullptr;
  const ServerView* behind = nullptr;
  for (const ServerView& server : view.servers) {
    if (!server.clock) continue;
    if (ahead == nullptr || server.clock->min > ahead->clock->min) ahead = &server;
    if (behind == nullptr || server.clock->max < behind->clock->max) behind = &server;
  }
  if (ahead == nullptr || behind == nullptr) return std::nullopt;
  const absl::Duration difference = ahead->clock->min - behind->clock->max;
  if (difference <= kClockDifferenceMax) return std::nullopt;
  return HealthOf("warning",
                  absl::StrCat("The clock of server ", ahead->id, " is ", absl::ToInt64Seconds(difference),
                               " seconds ahead of that of server ", behind->id, "."),
                  "Synchronize the clocks of all servers, for example with NTP. See "
                  "docs/troubleshooting.md#the-clocks-differ.");
}

Finding CheckCertificates(const EnsembleView& view) {
  for (const ServerView& server : view.servers) {
    if (server.state == nullptr || server.state->certificate_expiry_ms() == 0) continue;
    const absl::Time expiry = absl::FromUnixMillis(server.state->certificate_expiry_ms());
    return HealthOf(
        "warning",
        absl::StrCat("A certificate of server ", server.id, " is valid only until ",
                     absl::FormatTime("%Y-%m-%d %H:%M UTC.", expiry, absl::UTCTimeZone())),
        "Renew it; the server's log names its key store. See docs/troubleshooting.md#a-certificate-expires.");
  }
  return std::nullopt;
}

// The name is no fault while the servers reach each other, as they do if they all run on that machine.
void AddLoopbackCause(const EnsembleView& view, v1::EnsembleHealth* health) {
  if (std::ranges::all_of(view.servers, &ServerView::reachable)) return;
  const auto host_of = [](const ServerView& server) { return server.address.substr(0, server.address.rfind(':')); };
  for (const ServerView& server : view.servers) {
    if (server.state == nullptr || server.state->loopback_address().empty() ||
        absl::c_all_of(view.servers, [&](const ServerView& other) { return host_of(other) == host_of(server); }))
      continue;
    absl::StrAppend(health->mutable_summary(), " Server ", server.id, " listens on ",
                    Printable(server.state->loopback_address()), ", which no other machine can reach, because ",
                    Printable(host_of(server)), " resolves to it there.");
    health->set_advice(
        "Give that name the machine's network address in /etc/hosts, and restart the server. See "
        "docs/troubleshooting.md#host-names.");
    return;
  }
}

v1::EnsembleHealth WorstFinding(const EnsembleView& view) {
  // From the worst problem down. Those after CheckQuorum can rely on a leader.
  for (const auto check :
       {CheckOwnMembership, CheckHistories, CheckQuorum, CheckWrites, CheckLosses, CheckLinks, CheckOutrunFollowers,
        CheckServersUp, CheckSlowAnswers, CheckDisks, CheckSlowDisks, CheckSharedResources, CheckMembershipChange,
        CheckFollowers, CheckMigration, CheckClocks, CheckCertificates}) {
    if (Finding finding = check(view)) return *std::move(finding);
  }
  if (view.servers.size() == 1) return HealthOf("ok", "The server is healthy; it runs alone, without a replica.", "");
  const uint32_t tolerated = view.failures_tolerated();
  if (tolerated == 0) {
    return HealthOf("warning",
                    absl::StrCat("All servers are healthy, but with ", view.voters == 1 ? "one voter" : "two voters",
                                 " the ensemble tolerates no voter's failure."),
                    "Use three voters: run `synod ensemble add`. See docs/runbooks.md#add-a-coordinator.");
  }
  return HealthOf("ok",
                  absl::StrCat("All ", view.servers.size(), " servers are healthy; the ensemble tolerates ", tolerated,
                               tolerated == 1 ? " failure." : " failures."),
                  "");
}

}  // namespace

v1::EnsembleHealth AssessHealth(const EnsembleView& view) {
  v1::EnsembleHealth health = WorstFinding(view);
  if (health.level() != "ok") AddLoopbackCause(view, &health);
  return health;
}

void AddBackupWarning(const backup_records::Warning& warning, v1::OverviewReply* overview) {
  const bool current = absl::c_any_of(
      overview->servers(), [](const v1::ServerOverview& server) { return server.self() && server.report().ready(); });
  v1::EnsembleHealth& health = *overview->mutable_health();
  if (warning.summary.empty() || !current || health.level() == "critical") return;
  health = health.level() == "ok"
               ? HealthOf("warning", warning.summary + " " + health.summary(), warning.advice)
               : HealthOf("warning", health.summary() + " " + warning.summary, health.advice() + " " + warning.advice);
}

}  // namespace synod::inspect
