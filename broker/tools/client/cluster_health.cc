#include "broker/tools/client/cluster_health.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/cluster/expiry_report.h"
#include "broker/cluster/links/acl_copy.h"
#include "broker/cluster/links/link_rules.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/cluster/topic_config.h"
#include "broker/tools/client/broker_warnings.h"
#include "broker/tools/client/link_state.h"
#include "coordinator/base/printable.h"

namespace synod::kafka {
namespace {

bool ListsBroker(const std::vector<int32_t>& ids, int32_t id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

std::string PartitionsAre(size_t count) {
  return absl::StrCat(count, count == 1 ? " partition is" : " partitions are");
}

std::string BrokersAre(const std::set<int32_t>& ids) { return BrokerNames(ids) + (ids.size() == 1 ? " is" : " are"); }

// A drain needs a running broker for each replica of a partition.
std::string DownAdvice(const ClusterHealth& cluster, const std::set<int32_t>& ids) {
  const bool can_drain = std::ranges::all_of(
      ids, [&](int32_t id) { return cluster.duties.at(id).replication_factor <= cluster.online.size(); });
  const std::string start = absl::StrCat(StartAdvice(ids), ids.size() == 1 ? " If it is" : " If they are",
                                         " running, check the network to the ensemble. If ",
                                         ids.size() == 1 ? "it" : "they", " will not return, ");
  if (can_drain) return absl::StrCat(start, "run `synod broker drain ", absl::StrJoin(ids, " "), "`.");
  return start + "see docs/troubleshooting.md#replacing-a-broker.";
}

HealthVerdict HealthyVerdict(const ClusterHealth& cluster) {
  const size_t online = cluster.online.size();
  HealthVerdict verdict{
      "ok", absl::StrCat(online, online == 1 ? " broker is" : " brokers are", " online, and all replicas are in sync."),
      ""};
  const std::set<int32_t> stopped = cluster.Stopped();
  if (stopped.empty()) return verdict;
  absl::StrAppend(&verdict.summary, " B", BrokersAre(stopped).substr(1), " offline, without replicas.");
  verdict.advice = absl::StrCat("Start broker ", *stopped.begin(),
                                ", or retire its id with `synod rm /synod/known_brokers/", *stopped.begin(), "`.");
  return verdict;
}

// Names the worst directory: a full one, or else an offline one.
void AddLogDirFaults(const ClusterHealth& cluster, HealthVerdict* verdict) {
  constexpr size_t kMaxPathShown = 200;
  constexpr const char* kStates[] = {"slow", "offline", "full"};
  std::string worst;
  size_t worst_rank = 0, count = 0;
  bool refuses_records = false;
  for (const auto& [id, condition] : cluster.conditions) {
    for (const auto& [path, state] : condition.directories) {
      const size_t rank = state == "full" ? 2 : state == "offline" ? 1 : 0;
      refuses_records |= state == "full" && cluster.duties.contains(id) && cluster.duties.at(id).leads > 0;
      if (++count > 1 && rank <= worst_rank) continue;
      worst_rank = rank;
      worst = absl::StrCat("Log directory ", Printable(path.substr(0, kMaxPathShown)), " of broker ", id, " is ",
                           kStates[rank]);
    }
  }
  if (count == 0) return;
  const bool full = worst_rank == 2;
  if (full) absl::StrAppend(&worst, " and refuses records");
  if (count > 1)
    absl::StrAppend(&worst, "; in all, ", count, full ? " are full, slow or offline" : " are slow or offline");
  if (verdict->level == "ok") *verdict = {"warning", "All partitions have a leader.", ""};
  if (refuses_records) verdict->level = "critical";
  absl::StrAppend(&verdict->summary, " ", worst, ".");
  // Otherwise the advice is about replicas, which the disk explains.
  const bool brokers_missing =
      !cluster.Down().empty() || !cluster.unreachable.empty() || !cluster.has_controller || !cluster.has_cluster_id;
  const bool waits =
      std::ranges::any_of(cluster.leaderless, [](const auto& entry) { return !entry.second.waits.empty(); });
  verdict->advice = absl::StrCat(
      brokers_missing ? verdict->advice + " " : "", "Run `synod broker disks`, and see docs/runbooks.md#",
      full ? "full-disk." : "slow-or-offline-log-directory.", waits && !brokers_missing ? " " + verdict->advice : "");
}

void AddRefusedWrites(const ClusterHealth& cluster, HealthVerdict* verdict) {
  if (cluster.below_min_insync > 0) {
    verdict->level = "critical";
    absl::StrAppend(&verdict->summary, " ", PartitionsAre(cluster.below_min_insync),
                    " below min.insync.replicas, so writes with acks=all are refused.");
  }
  if (cluster.has_cluster_id) return;
  *verdict = {"critical",
              "The znode /cluster/id is missing, so the brokers cannot commit offsets, create topics or elect leaders.",
              "See docs/runbooks.md#when-the-clusters-znodes-are-gone."};
}

// Names one link: the first with a fault, or else a paused one, or else the one that is furthest behind.
void AddLinkState(const ClusterHealth& cluster, HealthVerdict* verdict) {
  const auto worst = std::ranges::max_element(cluster.links, {}, [](const auto& link) {
    return std::tuple(!link.second.faults.empty(), link.second.paused, link.second.partitions > 0,
                      link.second.lag.seconds);
  });
  if (worst == cluster.links.end()) return;
  const std::string name = Printable(worst->first);
  const broker::cluster::LinkReport& report = worst->second;
  if ((!report.faults.empty() || report.paused) && verdict->level == "ok")
    *verdict = {"warning", "All partitions have a leader.", "See `synod link describe " + name + "`."};
  if (report.paused) {
    absl::StrAppend(&verdict->summary, " Link ", name, " is paused.");
  } else if (report.lag.at_least && report.lag.records == 0) {
    absl::StrAppend(&verdict->summary, " Link ", name, " is an unknown number of records",
                    report.lag.seconds > 0 ? absl::StrCat(" and ", report.lag.seconds, " s") : "", " behind.");
  } else if (report.partitions > 0) {
    absl::StrAppend(&verdict->summary, " Link ", name, " is ", report.lag.at_least ? "at least " : "",
                    report.lag.records, " records and ", report.lag.seconds, " s behind.");
  }
  if (report.faults.empty()) return;
  // An ACL that is not copied can last, and stops nothing.
  const auto fault = std::ranges::min_element(report.faults, {}, [](const broker::cluster::LinkFault& each) {
    return each.reason == broker::cluster::kLinkAclNotCopied;
  });
  absl::StrAppend(&verdict->summary, " Link ", name, " has a fault: ", fault->ToString(), ".");
  if (report.CountFaults() > 1) absl::StrAppend(&verdict->summary, " It has ", report.CountFaults(), " in all.");
}

// B32. Empty if there is nothing to warn about.
std::string LossSummary(const ClusterHealth& cluster) {
  constexpr size_t kMaxLossShown = 400;
  if (!cluster.losses.ok()) {
    return absl::StrCat(
        "The list of data losses cannot be read: ", Printable(std::string(cluster.losses.status().message())), ".");
  }
  const broker::cluster::Loss* latest = nullptr;
  size_t count = 0;
  for (const broker::cluster::Loss& loss : *cluster.losses) {
    if (loss.acknowledged) continue;
    latest = &loss;
    ++count;
  }
  if (latest == nullptr) return "";
  std::string text = latest->kind;
  if (!latest->ranges.empty()) {
    broker::cluster::Loss first{.omitted = latest->omitted};
    std::set<broker::TopicPartition> others;
    for (const broker::cluster::LostRange& range : latest->ranges) {
      if (range.partition == latest->ranges.front().partition) {
        first.Add(range);
      } else if (others.insert(range.partition).second) {
        ++first.omitted;
      }
    }
    absl::StrAppend(&text, " (", broker::cluster::DescribeRanges(first), ")");
  }
  return absl::StrCat(
      count, count == 1 ? " data loss is not acknowledged: " : " data losses are not acknowledged; the latest: ",
      Printable(text.substr(0, kMaxLossShown)), latest->possible ? ", a possible loss." : ".");
}

// B48. The cut explains the replicas that are out of sync, so its advice goes first.
void AddCutLinks(const ClusterHealth& cluster, HealthVerdict* verdict) {
  std::set<std::pair<int32_t, int32_t>> pairs;
  for (const auto& [id, condition] : cluster.conditions) {
    for (const broker::BrokerId other : condition.unreachable) {
      if (cluster.conditions.contains(other.value()))
        pairs.emplace(std::min(id, other.value()), std::max(id, other.value()));
    }
  }
  if (pairs.empty()) return;
  constexpr size_t kMaxPairsNamed = 3;
  if (verdict->level == "ok") *verdict = {"warning", "All partitions have a leader.", ""};
  size_t named = 0;
  for (auto pair = pairs.begin(); pair != pairs.end() && named < kMaxPairsNamed; ++pair, ++named)
    absl::StrAppend(&verdict->summary, " Brokers ", pair->first, " and ", pair->second, " cannot reach each other.");
  if (pairs.size() > named) absl::StrAppend(&verdict->summary, " In all, ", pairs.size(), " pairs cannot.");
  verdict->advice = absl::StrCat(
      "Check the network between their inter-broker listeners. See "
      "docs/troubleshooting.md#servers-cannot-reach-each-other.",
      verdict->advice.empty() ? "" : " ", verdict->advice);
}

// It names one range, preferably one that an absent replica may have.
void AddGapWarning(const ClusterHealth& cluster, HealthVerdict* verdict) {
  constexpr size_t kMaxTopicShown = 249;
  const broker::cluster::DiskReport::Gaps* named = nullptr;
  int32_t holder = 0;
  int64_t replicas = 0;
  for (const auto& [id, condition] : cluster.conditions) {
    replicas += condition.gaps.replicas;
    if (condition.gaps.replicas == 0 ||
        (named != nullptr && (!named->unheard.empty() || condition.gaps.unheard.empty())))
      continue;
    named = &condition.gaps;
    holder = id;
  }
  if (named == nullptr) return;
  std::set<int32_t> unheard;
  for (const broker::BrokerId id : named->unheard) unheard.insert(id.value());
  const std::string topic = Printable(named->partition.topic.substr(0, kMaxTopicShown));
  std::string cause = "no other replica has them.", advice = absl::StrCat("See `synod topic accept-gaps ", topic, "`.");
  if (named->read_error) {
    cause = "its disk reports an error, and no other replica can lead.";
    advice = "Check that disk. See docs/reference/brokers.md#read-errors.";
  } else if (!unheard.empty()) {
    cause = BrokerNames(unheard) + " may still have them.";
    advice = absl::StrCat(
        "Keep the disks of ", BrokerNames(unheard),
        ": the records are repaired from there. If those disks are lost, see `synod topic accept-gaps ", topic, "`.");
  }
  std::string summary =
      absl::StrCat("Broker ", holder, " cannot read the offsets ", named->from_offset, " to ", named->end_offset - 1,
                   " of ", topic, "-", named->partition.partition, "; ", cause);
  if (replicas > 1) absl::StrAppend(&summary, " In all, ", replicas, " replicas have such gaps.");
  AddHealthWarning(summary, advice, verdict);
  verdict->level = "critical";  // consumers stop there
}

void AddLossWarning(const ClusterHealth& cluster, HealthVerdict* verdict) {
  if (const std::string summary = LossSummary(cluster); !summary.empty())
    AddHealthWarning(summary, "Run `synod loss list`, and see docs/runbooks.md#data-loss.", verdict);
}

void AddExpiryWarnings(const ClusterHealth& cluster, HealthVerdict* verdict) {
  constexpr size_t kMaxShown = 300;
  std::map<int32_t, broker::cluster::ExpiryReport> reports;
  for (const auto& [id, condition] : cluster.conditions) reports[id] = condition.expiry;
  const auto add = [verdict](const std::vector<std::string>& warnings, const char* advice) {
    if (warnings.empty()) return;
    const std::string more = warnings.size() > 1 ? absl::StrCat(" In all, ", warnings.size(), " differ.") : "";
    AddHealthWarning(Printable(warnings.front().substr(0, kMaxShown)) + more, advice, verdict);
  };
  add(broker::cluster::WrongClockWarnings(reports), "Correct the wrong clock.");
  add(broker::cluster::OddSettingWarnings(reports),
      "Give all brokers the same value. Until then, the one that keeps the most data applies.");
}

// REQUIRES a topic.
std::string SomeTopicNames(const std::set<std::string>& topics) {
  constexpr size_t kMaxNamed = 10;
  const size_t named = std::min(topics.size(), kMaxNamed);
  return Printable(absl::StrJoin(topics.begin(), std::next(topics.begin(), static_cast<int>(named)), ", ")) +
         (topics.size() > named ? absl::StrCat(" and ", topics.size() - named, " more") : "");
}

void AddUnfinishedRestores(const ClusterHealth& cluster, HealthVerdict* verdict) {
  if (cluster.restoring.empty()) return;
  const bool one = cluster.restoring.size() == 1;
  AddHealthWarning(
      absl::StrCat("The restore of ", one ? "topic " : "topics ", SomeTopicNames(cluster.restoring),
                   " is unfinished, so producers cannot write to ", one ? "it." : "them."),
      absl::StrCat(
          "If `synod topic restore` has stopped, run it again, with --salvage if an object is damaged, or delete the ",
          one ? "topic." : "topics."),
      verdict);
}

// Dropped records are no fault of the cluster, and their counts last until a reset, so they do not change the level.
void AddShareGroupState(const ClusterHealth& cluster, HealthVerdict* verdict) {
  std::set<std::string> stalled, dropping, waiting;
  for (const auto& [name, totals] : cluster.share_groups) {
    if (!totals.letter_problem.empty()) waiting.insert(name);
    if (totals.failed > 0) stalled.insert(name);
    if (totals.given_up > 0 || totals.lag.deleted > 0) dropping.insert(name);
  }
  const auto groups = [](const std::set<std::string>& names) {
    return (names.size() == 1 ? "share group " : "share groups ") + SomeTopicNames(names);
  };
  if (!stalled.empty())
    AddHealthWarning(absl::StrCat("The stored progress of ", groups(stalled), " cannot be read, which stops delivery."),
                     "Run `synod group describe`, and reset the partitions without a start offset.", verdict);
  if (!waiting.empty()) {
    AddHealthWarning(
        absl::StrCat("Records of ", groups(waiting), " wait for a dead-letter topic (",
                     Printable(cluster.share_groups.at(*waiting.begin()).letter_problem.substr(0, 500)), ")."),
        "Repair that topic, or delivery stops. If it is repaired, start a worker. See "
        "docs/share_groups.md#dead-letters.",
        verdict);
  }
  if (dropping.empty()) return;
  absl::StrAppend(&verdict->summary, " Records of ", groups(dropping), " were given up, or deleted unfinished.");
  if (verdict->advice.empty())
    verdict->advice = absl::StrCat("See `synod group describe ", Printable(*dropping.begin()), "`.");
}

void AddMaintenanceNote(const ClusterHealth& cluster, HealthVerdict* verdict) {
  std::set<int32_t> ids;
  for (const auto& [id, condition] : cluster.conditions) {
    if (condition.maintenance) ids.insert(id);
  }
  if (ids.empty()) return;
  absl::StrAppend(&verdict->summary, " B", BrokersAre(ids).substr(1), " in maintenance.");
  if (verdict->advice.empty())
    verdict->advice = absl::StrCat("When the work is done, run `synod broker maintenance ", *ids.begin(), " --end`.");
}

// Not during an outage, which has more urgent things to say.
void AddUnreplicatedTopics(const ClusterHealth& cluster, HealthVerdict* verdict) {
  const std::set<std::string>& topics = cluster.unreplicated_topics;
  if (topics.empty() || cluster.online.size() < 2 || verdict->level != "ok") return;
  absl::StrAppend(&verdict->summary, topics.size() == 1 ? " Topic " : " Topics ", SomeTopicNames(topics),
                  topics.size() == 1 ? " has" : " have", " only one replica.");
  absl::StrAppend(&verdict->advice, verdict->advice.empty() ? "" : " ",
                  "To survive the loss of a disk, run `synod topic alter ", Printable(*topics.begin()),
                  " --replication-factor ", std::min<size_t>(cluster.online.size(), 3), "`.");
}

}  // namespace

std::string BrokerNames(const std::set<int32_t>& ids) {
  return absl::StrCat(ids.size() == 1 ? "broker " : "brokers ", absl::StrJoin(ids, ", "));
}

std::string StartAdvice(const std::set<int32_t>& ids) {
  return absl::StrCat("Start ", BrokerNames(ids), ", and check the log for the cause.");
}

broker::cluster::LinkReport EmptyLinkReport(std::string_view link) {
  const auto decoded = broker::cluster::DecodeLink(link, /*version=*/-1);
  broker::cluster::LinkReport report{.paused = decoded.ok() && decoded->paused};
  if (decoded.ok()) broker::cluster::AddUnfinishedReversal(*decoded, &report);
  return report;
}

void AddLinkedTopic(std::string_view linked_topic, broker::cluster::LinkReports* links) {
  const auto topic = broker::cluster::DecodeLinkedTopic(linked_topic, /*version=*/-1);
  if (topic.ok() && links->contains(topic->link))
    broker::cluster::AddUnfinishedPromotion(*topic, &links->at(topic->link));
}

std::optional<std::string> RestoringTopic(std::string_view linked_topic) {
  constexpr size_t kMaxTopicName = 249;
  const auto topic = broker::cluster::DecodeLinkedTopic(linked_topic, /*version=*/-1);
  return topic.ok() && topic->restoring() ? std::optional(topic->name.substr(0, kMaxTopicName)) : std::nullopt;
}

void SortLosses(std::vector<broker::cluster::Loss>* losses) {
  std::ranges::sort(*losses, {}, [](const broker::cluster::Loss& loss) { return std::tie(loss.time_ms, loss.id); });
}

void ClusterHealth::AddPartition(const broker::TopicPartition& name, int32_t leader,
                                 const std::vector<int32_t>& replicas, const std::vector<int32_t>& in_sync,
                                 const std::vector<int32_t>& adding) {
  ++partitions;
  if (replicas.size() == 1) unreplicated_topics.insert(name.topic);
  const size_t factor = replicas.size() - std::min(adding.size(), replicas.size());
  for (const int32_t id : replicas) {
    ++duties[id].replicas;
    duties[id].replication_factor = std::max(duties[id].replication_factor, factor);
  }
  if (online.contains(leader)) {
    ++duties[leader].leads;
    const auto lags = [&](int32_t id) {
      return !ListsBroker(adding, id) && (!ListsBroker(in_sync, id) || !online.contains(id));
    };
    if (std::none_of(replicas.begin(), replicas.end(), lags)) return;
    ++under_replicated;
    for (const int32_t id : replicas) {
      if (lags(id) && online.contains(id)) lagging.followers.push_back({name, id, leader});
    }
    degraded[leader].push_back({name.topic, factor, in_sync.size()});
    return;
  }
  leaderless[name] = {replicas, in_sync};
}

void ClusterHealth::AddWaits(const std::string& topic, const broker::cluster::RecoveryStatus& status) {
  for (const auto& [cause, indexes] : status.waiting) {
    for (const int32_t index : indexes) {
      if (const auto partition = leaderless.find({topic, index}); partition != leaderless.end())
        partition->second.waits[cause.first.value()] = cause.second;
    }
  }
}

void ClusterHealth::ApplyMinInsync(int32_t leader, const std::map<std::string, int32_t>& values) {
  if (!degraded.contains(leader)) return;
  for (const Degraded& partition : degraded.at(leader)) {
    broker::TopicSettings settings;
    if (values.contains(partition.topic)) settings.min_insync_replicas = std::max(values.at(partition.topic), 0);
    const int32_t needed = broker::cluster::MinInsyncReplicas(settings, partition.replicas);
    below_min_insync += partition.in_sync < static_cast<size_t>(needed) ? 1 : 0;
  }
}

std::set<int32_t> ClusterHealth::Down() const {
  std::set<int32_t> ids;
  for (const auto& [id, duty] : duties) {
    if (!online.contains(id)) ids.insert(id);
  }
  return ids;
}

std::set<int32_t> ClusterHealth::Stopped() const {
  std::set<int32_t> ids;
  for (const int32_t id : known) {
    if (!online.contains(id) && !duties.contains(id)) ids.insert(id);
  }
  return ids;
}

HealthVerdict ClusterHealth::Assess() const {
  HealthVerdict verdict = AssessReplicas();
  AddRefusedWrites(*this, &verdict);
  AddLogDirFaults(*this, &verdict);
  AddCutLinks(*this, &verdict);
  AddShortages(*this, &verdict);
  AddHostWarnings(*this, &verdict);
  AddGapWarning(*this, &verdict);
  AddLinkState(*this, &verdict);
  AddUnfinishedRestores(*this, &verdict);
  AddExpiryWarnings(*this, &verdict);
  AddLossWarning(*this, &verdict);
  AddMaintenanceNote(*this, &verdict);
  AddUnreplicatedTopics(*this, &verdict);
  AddShareGroupState(*this, &verdict);
  return verdict;
}

HealthVerdict ClusterHealth::AssessReplicas() const {
  const std::set<int32_t> down = Down();
  if (online.empty()) {
    const std::set<int32_t> wanted = down.empty() ? known : down;
    // All brokers were retired.
    if (wanted.empty()) return {"ok", "No broker is online, and none is expected.", ""};
    return {"critical", "No broker is online.", StartAdvice(wanted)};
  }
  std::set<int32_t> silent;
  for (const auto& [id, reason] : unreachable) silent.insert(id);
  std::string silence;
  if (!silent.empty()) {
    const std::string& reason = unreachable.begin()->second;
    silence =
        absl::StrCat("There is no response from ", BrokerNames(silent), reason.empty() ? "" : " (" + reason + ")", ".");
  }
  const std::string because = absl::StrCat(down.empty() ? "." : absl::StrCat(", and ", BrokersAre(down), " offline."),
                                           silence.empty() ? "" : " ", silence);
  if (!leaderless.empty()) {
    const LeaderlessExplanation explanation = ExplainLeaderless(*this);
    return {"critical", absl::StrCat(PartitionsAre(leaderless.size()), " without a leader", because, explanation.waits),
            explanation.advice};
  }
  if (under_replicated > 0 && !down.empty())
    return {"warning", absl::StrCat(PartitionsAre(under_replicated), " under-replicated", because),
            DownAdvice(*this, down)};
  if (!down.empty()) return {"warning", "All partitions have a leader" + because, StartAdvice(down)};
  if (!silent.empty())
    return {"warning", silence, "Check the process, and that its advertised address can be reached from here."};
  if (under_replicated > 0) {
    const LaggingFollowers::Explanation explanation = lagging.Explain();
    return {"warning", PartitionsAre(under_replicated) + " under-replicated." + explanation.stuck, explanation.advice};
  }
  if (!has_controller) {
    return {"warning", "No broker is the controller, so a leader that fails is not replaced.",
            "If this lasts, check the ensemble and the brokers' logs."};
  }
  return HealthyVerdict(*this);
}

}  // namespace synod::kafka
