#include "tests/sim/brokers/loss_run.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/sim/brokers/administrator.h"
#include "tests/sim/brokers/cluster_outage.h"
#include "tests/sim/brokers/damage_rounds.h"
#include "tests/sim/brokers/election_checker.h"
#include "tests/sim/brokers/links/second_site.h"
#include "tests/sim/brokers/loss_checker.h"
#include "tests/sim/brokers/outdated_disks.h"
#include "tests/sim/brokers/producer.h"
#include "tests/sim/brokers/run_parts.h"
#include "tests/sim/brokers/shares/workload.h"
#include "tests/sim/brokers/trimmed_topic.h"

namespace synod::sim {
namespace {

namespace cluster = broker::cluster;
using broker::TopicPartition;

// Two session timeouts of synod_session.cc, plus ten seconds.
constexpr absl::Duration kProgressTimeout = absl::Seconds(18);
// A copy that lacks the writes of so long a time must be recognized ("Outdated broker disk" in docs/runbooks.md).
constexpr absl::Duration kRecognizedAge = absl::Milliseconds(4500);
constexpr NodeNumber kLossClients = 100;

class LossRun {
 public:
  LossRun(const RunOptions& options, bool linked) : options_(options) {
    broker::BrokerOptions common;
    common.topic_defaults = {{"segment.bytes", absl::StrCat(random_.Between(2000, 60000))},
                             {"index.interval.bytes", "512"}};
    common.replica_lag_time_max = absl::Milliseconds(random_.Between(500, 2000));
    common.replica_fetch_wait_max = absl::Milliseconds(300);
    common.retention_check_interval = absl::Milliseconds(random_.Between(200, 3000));
    common.high_watermark_checkpoint_interval = absl::Milliseconds(random_.Between(200, 5000));
    common.absent_replica_wait =
        random_.OneIn(5) ? absl::InfiniteDuration() : absl::Milliseconds(random_.Between(1000, 3000));
    common.scrub_interval = absl::Seconds(5);
    common.share_groups = SimulatedShareOptions(options.seed);
    facts_.set_absent_wait(common.absent_replica_wait);
    facts_.Force({kUncleanTopic, 0});
    judge_.AllowLosses();
    losses_.ExpectOnlyAcksAll();
    const int drawn = random_.OneIn(4) ? static_cast<int>(random_.Between(4, 5)) : 3;
    const int count = options.machines != 0 ? options.machines : drawn;
    for (int id = 1; id <= count; ++id)
      brokers_.push_back(std::make_unique<SimBroker>(&world_, &network_, below_.get(), id, common));
    admin_ = std::make_unique<Administrator>(&world_, &network_, kLossClients, count, std::vector<std::string>(), "");
    trimmed_ = std::make_unique<TrimmedTopic>(parts_, kLossClients, absl::Milliseconds(300));
    if (!linked && HasShareGroups(options.seed)) {
      ShareGroupPlan plan{"jobs", {"alpha", "beta", "solo", kUncleanTopic}};
      plan.may_be_truncated = [this](const TopicPartition& name) { return elections_.lost().contains(name); };
      shares_ = std::make_unique<ShareWorkload>(parts_, kLossClients, plan, common.share_groups);
    }
    if (!linked) return;
    const auto await = [this](const auto& why_not) { return loop_.Await(absl::Seconds(60), "second site", why_not); };
    second_site_ = std::make_unique<SecondSite>(SecondSite::Parts{options.seed,
                                                                  &world_,
                                                                  &network_,
                                                                  {below_.get(), &judge_, &brokers_},
                                                                  /*source_is_restored=*/false,
                                                                  common,
                                                                  &counts_,
                                                                  std::bind_front(&RunLoop::Say, &loop_),
                                                                  await,
                                                                  {"alpha", "beta", "solo", kUncleanTopic}});
  }

  RunResult Run() {
    if (Begin()) {
      Strike();
      Recover();
      Finish();
    }
    below_->AddCounts(&counts_);
    counts_["records acknowledged"] += truth_.acknowledged();
    return {loop_.failure(), counts_, world_.events(), world_.trace()};
  }

 private:
  void AfterEvent() {
    elections_.Look();
    if (const std::string why = second_site_ == nullptr ? "" : second_site_->LookAfter(); !why.empty())
      loop_.Fail("second site: " + why);
    FailOnViolation(parts_);
  }

  void StepFor(uint64_t most_ms) { loop_.StepUntil(absl::Milliseconds(random_.Between(1, most_ms)), nullptr); }
  SimBroker& AnyBroker() { return *brokers_[random_.Below(brokers_.size())]; }

  bool Begin() {
    loop_.Say("absent replicas are awaited for " + absl::FormatDuration(facts_.absent_wait()));
    for (const auto& each : brokers_) each->Start();
    admin_->Create("alpha", 3, 3);
    admin_->Create("beta", 1, 2);
    admin_->Create("solo", 1, 1);
    admin_->Create(kUncleanTopic, 1, 3);
    admin_->Create(kTrimmedTopic, 1, 3, trimmed_->Settings());
    const auto why_not = [this] { return judge_.topics_born() < 5 ? "a topic is missing" : judge_.Unsettled(); };
    if (!loop_.Await(kProgressTimeout, "it does not begin", why_not)) return false;
    if (second_site_ != nullptr) second_site_->Start();
    if (shares_ != nullptr) shares_->Start();
    trimmed_->Start();
    for (const auto& [partition, state] : judge_.states().states()) {
      if (partition.topic == kTrimmedTopic) continue;
      StartProducer(partition, Promise::kAtLeastOnce);
    }
    return true;
  }

  void StartProducer(const TopicPartition& partition, Promise promise) {
    const ProducerOptions options{partition, promise, absl::Milliseconds(random_.Between(10, 60))};
    producers_.push_back(std::make_unique<SimProducer>(&world_, &network_, kLossClients,
                                                       static_cast<int>(brokers_.size()), &truth_, options));
    producers_.back()->Start();
  }

  // ---- the outage ----

  void Strike() {
    SimBroker& victim = AnyBroker();
    StepFor(1500);
    std::vector<VolumeImage> images;
    for (const auto& volume : victim.volumes()) images.emplace_back(*volume);
    const uint64_t kind = random_.Below(8);
    const bool recent = kind >= 3 || random_.OneIn(2);
    if (kind == 7) return StopWithUnacknowledgedRecords(victim);
    if (!recent) loop_.StepUntil(kRecognizedAge, nullptr);
    if (random_.OneIn(3)) CutOff(AnyBroker());
    StepFor(2500);
    if (random_.OneIn(4)) {
      const int64_t before = trimmed_->deleted_below();
      loop_.StepUntil(
          absl::Seconds(1), [&] { return trimmed_->deleted_below() > before; }, /*stride=*/1);
      outage_.CutPower();
    } else {
      outage_.StopAll();
    }
    // By then nothing that the brokers had sent can change an in-sync set.
    loop_.StepUntil(absl::Milliseconds(600), nullptr);
    network_.HealAll();
    Tamper(kind, victim, images, recent);
  }

  // The others elect a leader without it, so it must truncate them, and list no loss.
  void StopWithUnacknowledgedRecords(SimBroker& leader) {
    CutOff(leader);
    StepFor(400);
    outage_.StopGracefully(leader);
    network_.HealAll();
  }

  void CutOff(const SimBroker& alone) {
    loop_.Say(absl::StrCat("cut off broker ", alone.id()));
    for (const auto& other : brokers_) {
      if (other.get() != &alone) network_.Block(alone.id(), other->id());
    }
  }

  void Tamper(uint64_t kind, SimBroker& victim, const std::vector<VolumeImage>& images, bool recent) {
    if (kind < 3) {
      Note("outdated brokers", victim);
      for (size_t i = 0; i < images.size(); ++i) victim.RollBack(*victim.volumes()[i], images[i]);
      facts_.OnOutdated(victim.id(), recent);
      counts_["old disks that must be recognized"] += recent ? 0 : 1;
      for (const auto& [partition, state] : judge_.states().states()) {
        if (state.isr == std::vector{broker::BrokerId(victim.id())} && judge_.ReplicasOf(partition).size() > 1)
          ++counts_["sole in-sync replicas rolled back"];
      }
    } else if (kind == 3 && random_.OneIn(2)) {
      Note("wiped disks", victim);
      victim.Wipe();
    } else if (kind == 3) {
      Note("lost directories", victim);
      for (const auto& [partition, state] : judge_.states().states()) victim.LoseDirectory(partition, state);
    } else if (kind <= 6) {
      Rot(victim, /*headers=*/kind < 6);
    }
  }

  void Rot(SimBroker& victim, bool headers) {
    Note(headers ? "flipped header bits" : "logs without their first segments", victim);
    for (const auto& [partition, state] : judge_.states().states()) {
      // What one replica has committed alone cannot be repaired.
      if (state.isr.size() <= 1 && judge_.MinInSync(partition) <= 1) continue;
      const bool hit =
          headers ? victim.FlipHeaderBit(partition, /*checkpointed=*/false) : victim.LoseFirstSegments(partition);
      if (hit && state.isr == std::vector{broker::BrokerId(victim.id())})
        losses_.ExpectGapFrom(partition, truth_.acknowledged_end(partition));
    }
    rotted_ = true;
  }

  void Note(const std::string& fault, const SimBroker& victim) {
    ++counts_[fault];
    loop_.Say(absl::StrCat(fault, ": broker ", victim.id()));
  }

  void Recover() {
    outage_.StartAll(/*but_a_minority=*/!random_.OneIn(5));
    bool serves = outage_.AwaitProgress(kProgressTimeout, /*with_writes=*/true);
    if (!serves && random_.OneIn(2)) {
      ForceElections();
      serves = outage_.AwaitProgress(kProgressTimeout, /*with_writes=*/true);
    }
    if (!outage_.has_absent()) return ForceElections();
    // A damaged log may need the absent copy for its repair.
    if (serves && !rotted_ && random_.OneIn(3)) return void(++counts_["minorities that never returned"]);
    outage_.StartAbsent();
    outage_.AwaitProgress(kProgressTimeout, /*with_writes=*/true);
    ForceElections();
  }

  // ---- the operator ----

  void ForceElections() {
    const std::vector<TopicPartition> waiting = outage_.Waiting();
    if (waiting.empty()) return;
    const bool by_kafka = random_.OneIn(2);
    loop_.Say(by_kafka ? "the operator asks for unclean elections" : "the operator gives up the awaited brokers");
    counts_[by_kafka ? "unclean elections requested" : "recoveries without a broker"] += waiting.size();
    absl::Duration next_request = world_.now();
    loop_.Await(kProgressTimeout, "the operator's election fails", [&] {
      const std::vector<TopicPartition> left = outage_.Waiting();
      // A command may meet a broker that is starting, or a status that is being rewritten.
      if (world_.now() >= next_request) {
        next_request = world_.now() + absl::Seconds(3);
        for (const TopicPartition& partition : left) Force(partition, by_kafka);
      }
      return left.empty() ? "" : left.front().ToString() + " has no leader";
    });
  }

  void Force(const TopicPartition& partition, bool by_kafka) {
    const auto registered = [](const auto& each) { return each->registration().has_value(); };
    const auto through = std::ranges::find_if(brokers_, registered);
    if (through == brokers_.end()) return;
    facts_.Force(partition);
    asked_.insert(partition.topic);
    if (by_kafka) return admin_->ElectUnclean(partition, (*through)->id());
    const std::string path = cluster::RecoveryStatusPath(partition.topic);
    const auto status = below_->Get(path);
    if (!status.has_value()) return;
    const cluster::RecoveryStatus seen = *cluster::DecodeRecoveryStatus(status->data);
    const std::vector<int32_t> brokers = outage_.AwaitedBrokers(partition);
    // `--without` applies to every partition of the topic that waits for one of those brokers.
    for (const auto& [cause, indexes] : seen.waiting) {
      if (!std::ranges::contains(brokers, cause.first.value())) continue;
      for (const int32_t index : indexes) facts_.Force({partition.topic, index});
    }
    const std::string data = *cluster::AddBrokersToLeaveOut(status->data, brokers, seen);
    (*through)->session()->store()->Commit({cluster::Write::Set(path, data, status->version)},
                                           [](const cluster::WriteOutcome&) {});
  }

  // ---- the end ----

  void Finish() {
    trimmed_->Stop();
    if (shares_ != nullptr) shares_->Calm();
    if (second_site_ != nullptr) second_site_->Calm();
    for (const auto& producer : producers_) producer->Drain();
    // A gap waits for the operator (B45). LossChecker fails the run if one is listed although a replica had the
    // records.
    const auto why_not_quiet = [this] {
      if (rotted_) AcceptListedGaps(parts_, losses_);
      return WhyNotQuiet();
    };
    if (!loop_.Await(absl::Seconds(60), "not quiet long after the outage", why_not_quiet)) return;
    judge_.JudgeLogs();
    if (shares_ != nullptr) shares_->Finish();
    FailOnViolation(parts_);
    if (!loop_.ok()) return;
    if (second_site_ != nullptr) {
      second_site_->Finish();
      AfterEvent();
    } else if (shares_ == nullptr && !outage_.has_absent()) {
      RestartUnderLoad();
    }
  }

  // B41.
  void RestartUnderLoad() {
    truth_.ExpectOnlyPlannedHandovers();
    for (int32_t i = 0; i < 3; ++i) StartProducer({"alpha", i}, Promise::kMayBeLost);
    outage_.RestartInTurn(kProgressTimeout);
    for (const auto& producer : producers_) producer->Drain();
    if (!loop_.Await(absl::Seconds(60), "not quiet after a rolling restart", [this] { return WhyNotQuiet(); })) return;
    judge_.JudgeLogs();
    FailOnViolation(parts_);
  }

  std::string WhyNotQuiet() {
    if (std::string why = judge_.Unsettled(); !why.empty()) return why;
    if (std::string why = trimmed_->WhyNotQuiet(); !why.empty()) return why;
    for (const auto& producer : producers_) {
      if (!producer->Idle()) return producer->ToString();
    }
    if (std::string why = shares_ == nullptr ? "" : shares_->WhyNotQuiet(); !why.empty()) return why;
    for (const auto& [partition, lost] : elections_.lost()) {
      if (std::string why = WhyNotReported(partition, lost); !why.empty())
        return absl::StrCat(partition.ToString(), " lost records from offset ", lost.from, ", but ", why);
    }
    return judge_.Damaged();
  }

  std::string WhyNotReported(const TopicPartition& partition, const ElectionChecker::Lost& lost) const {
    if ((lost.emptied || lost.outdated) && !losses_.Find(partition, "").has_value())
      return "that is not reported (B32)";
    if (lost.forced) {
      const auto entry = losses_.Find(partition, cluster::kUncleanElectionLoss);
      if (!entry.has_value()) return "its unclean election is not reported (B32)";
      if (partition.topic == kUncleanTopic ? entry->acknowledged && !asked_.contains(partition.topic)
                                           : !entry->acknowledged)
        return "the entry is acknowledged without an operator, or not although one asked (B32)";
    }
    for (const auto& [id, end] : lost.holders) {
      SimBroker& holder = parts_.broker(id);
      // The records may have been deleted by the time that the holder returns. Holders were intact at the loss, so
      // a fault of its disk since then may have taken them.
      if (!holder.powered() || holder.tampered() || partition.topic == kTrimmedTopic) continue;
      const auto has_them = [&, end = end](const auto& copy) {
        return copy.first.second.topic.starts_with(partition.ToString() + "-truncated-") &&
               copy.second.end_offset >= end;
      };
      if (std::ranges::none_of(holder.node()->replicas()->quarantined(), has_them))
        return absl::StrCat("broker ", id.value(), " has not set them aside (B28)");
      // A leader that stopped gracefully lists nothing that it did not acknowledge itself, although its successor may
      // have. Then another entry must name the loss.
      const bool handed_over = losses_.HasLed(partition, id) && holder.counts().crashes == 0;
      if (!losses_.Find(partition, handed_over ? "" : cluster::kTruncatedLoss).has_value())
        return absl::StrCat("broker ", id.value(), " does not report that it has set them aside (B32)");
    }
    return "";
  }

  const RunOptions options_;
  World world_{options_.seed};
  RunLoop loop_{&world_, options_.verbose, [this] { AfterEvent(); }};
  Random random_ = world_.random().Fork();
  BrokerNetwork network_{&world_};
  const std::unique_ptr<EnsembleBelow> below_ = MakeBelow(options_.seed, &world_);
  RecordTruth truth_;
  RunCounts counts_;
  ClusterJudge::Brokers brokers_;
  ClusterJudge judge_{&world_, below_.get(), &brokers_, &truth_};
  const RunParts parts_{&world_, &loop_, &network_, below_.get(), &brokers_, &judge_, &truth_, &counts_};
  ClusterFacts facts_{parts_};
  LossChecker losses_{parts_, &facts_};
  ElectionChecker elections_{parts_, &facts_};
  ClusterOutage outage_{parts_, &facts_};
  std::unique_ptr<Administrator> admin_;
  std::unique_ptr<TrimmedTopic> trimmed_;
  std::unique_ptr<ShareWorkload> shares_;  // null in most seeds
  std::vector<std::unique_ptr<SimProducer>> producers_;
  std::unique_ptr<SecondSite> second_site_;
  std::set<std::string> asked_;  // topics for which the operator has forced an election
  bool rotted_ = false;
};

}  // namespace

RunResult RunWithLosses(const RunOptions& options, bool linked) { return LossRun(options, linked).Run(); }

}  // namespace synod::sim
