#include "tests/sim/brokers/links/second_site.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/cluster/znode_codec.h"
#include "tests/sim/brokers/links/rewinder.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {
namespace {

namespace cluster = broker::cluster;

constexpr char kSimLink[] = "first";
constexpr int kSecondSiteBrokers = 3;
constexpr NodeNumber kSecondSiteNodes = 300;  // in the source's network
const broker::TopicPartition kWrittenAtBothSites = {"alpha", 0};

cluster::Write PutWithParents(std::string_view path, std::string data) {
  cluster::Write write = cluster::Write::Put(std::string(path), std::move(data));
  write.make_parents = true;
  return write;
}

}  // namespace

SecondSite::SecondSite(Parts parts)
    : parts_(std::move(parts)),
      random_(parts_.world->random().Fork()),
      network_(parts_.world),
      below_(parts_.world),
      wire_faults_{random_.Fork()},
      judge_(parts_.world, &below_, &brokers_, &truth_),
      checker_(parts_.source, site_, &truth_, parts_.counts),
      plan_(random_.Next(), {}, nullptr),
      faults_(parts_.world, &network_, &below_, &judge_, &brokers_, &plan_, &fault_counts_,
              [this](const std::string& what) { parts_.say("second site: " + what); }),
      topics_(source_loses() ? parts_.losing_topics
                             : std::set<std::string>{"alpha", "beta", "table", kLedgerTopic, kBalancesTopic}),
      source_admin_(parts_.world, parts_.source_network, kSecondSiteNodes,
                    static_cast<int>(parts_.source.brokers->size()), {}, ""),
      source_tool_(parts_.world, parts_.source_network, kSecondSiteNodes,
                   static_cast<int>(parts_.source.brokers->size())) {
  judge_.AllowSetBack("");  // LinkChecker knows when
  below_.ensemble()->Commit(
      {PutWithParents(cluster::kClusterIdPath, cluster::EncodeClusterId(broker::TopicId{{2}}.ToString()))});
  if (parts_.seed % 4 == 2) {
    restores_ = std::make_unique<Restores>(below_.ensemble(), &judge_, &fault_counts_, /*hidden=*/false);
    faults_.AddRestores(restores_.get());
  }
  if (restores_ != nullptr || parts_.source_is_restored) checker_.ExpectRestores();
  wire_faults_.round_trip = absl::Milliseconds(random_.OneIn(2) ? 0 : random_.Between(10, 150));
  broker::BrokerOptions options = parts_.options;
  if (faults_.outdates()) options.absent_replica_wait = absl::InfiniteDuration();
  options.link_sync_interval = absl::Milliseconds(random_.Between(100, 600));
  for (int id = 1; id <= kSecondSiteBrokers; ++id) {
    brokers_.push_back(std::make_unique<SimBroker>(parts_.world, &network_, &below_, id, options));
    brokers_.back()->connect_to_sources = [this, id](Executor* loop) {
      return std::make_unique<SiteNetwork>(parts_.source_network, kSecondSiteNodes + id, loop, &wire_faults_);
    };
  }
}

void SecondSite::Start() {
  for (const auto& each : brokers_) each->Start();
  // After a restore, an empty log would need the operator.
  if (!parts_.source_is_restored && !source_loses() && restores_ == nullptr) {
    topics_.insert(kExpiringTopic);
    source_admin_.Create(kExpiringTopic, 1, 3);
    expiring_producer_ = std::make_unique<SimProducer>(parts_.world, parts_.source_network, kSecondSiteNodes,
                                                       static_cast<int>(parts_.source.brokers->size()), &side_truth_,
                                                       ProducerOptions{{kExpiringTopic, 0}, Promise::kAtLeastOnce});
    expiring_producer_->Start();
  }
  if (random_.OneIn(3) && !source_loses()) KeepTombstones();
  if (!parts_.await([this] { return judge_.Unsettled(); })) return;
  cluster::Link link{.topics = restores_ == nullptr && !source_loses() ? ".*" : absl::StrJoin(topics_, "|"),
                     .groups = ".*"};
  if (source_loses()) link.replication_factor = kSecondSiteBrokers;
  if (const auto id = parts_.source.below->Get(std::string(cluster::kClusterIdPath)))
    link.source_cluster = *cluster::DecodeClusterId(id->data);
  if (random_.OneIn(4)) link.throttle = 100'000;
  below_.ensemble()->Commit({PutWithParents(cluster::LinkPath(kSimLink), cluster::EncodeLink(link))});
  if (!parts_.await(
          [this] { return judge_.topics_born() < topics_.size() ? "topics are not copied" : judge_.Unsettled(); }))
    return;
  if (restores_ != nullptr) restores_->BackUp();
  StartProducer();
  faults_.Begin();
  CutSites();
  if (parts_.seed % 3 == 0) SlowDownLine();
  if (source_loses()) return;
  ResetGroup();
  // A restore of the source can raise its epochs above those that the copy has used for itself.
  if (restores_ == nullptr && !parts_.source_is_restored && parts_.seed % 8 >= 4) {
    parts_.world->At(absl::Milliseconds(random_.Between(2000, 11'000)), [this] {
      ++(*parts_.counts)["failovers"];
      Promote();
    });
  }
}

// It comes early, and must be refused until the promotion.
void SecondSite::StartProducer() {
  const ProducerOptions options{kWrittenAtBothSites, Promise::kExactlyOnce, absl::Milliseconds(200)};
  producers_.push_back(std::make_unique<SimProducer>(parts_.world, &network_, kSecondSiteNodes, kSecondSiteBrokers,
                                                     &own_truths_.emplace_back(), options));
  producers_.back()->Start();
}

void SecondSite::CutSites() {
  parts_.world->At(absl::Milliseconds(random_.Between(500, 4000)), [this] {
    if (calm_) return;
    CutSites();
    wire_faults_.cut_one_in = random_.OneIn(3) ? random_.Between(5, 50) : 0;
    if (parts_.world->now() >= slow_until_)
      wire_faults_.rate = random_.OneIn(4) ? random_.Between(2000, 20'000) : SIZE_MAX;
    SetPaused(random_.OneIn(8));
    if (random_.OneIn(2)) return;
    ++(*parts_.counts)["cuts between the sites"];
    for (const auto& here : brokers_) {
      for (const auto& there : *parts_.source.brokers)
        parts_.source_network->Block(kSecondSiteNodes + here->id(), there->id());
    }
    parts_.world->At(absl::Milliseconds(random_.Between(100, 3000)), [this] { parts_.source_network->HealAll(); });
  });
}

// For twice the timeout of a fetch, and so much that a few batches outlast that timeout. The seed's number selects the
// runs, so that their share does not depend on the random schedule.
void SecondSite::SlowDownLine() {
  parts_.world->At(absl::Milliseconds(random_.Between(500, 4000)), [this] {
    if (calm_) return;
    wire_faults_.rate = random_.Between(200, 600);
    slow_until_ = parts_.world->now() + absl::Seconds(6);
  });
}

// As `link pause` and `link resume`.
void SecondSite::SetPaused(bool paused) {
  const std::string path = cluster::LinkPath(kSimLink);
  cluster::Link link = *cluster::DecodeLink(below_.Get(path)->data, 0);
  if (std::exchange(link.paused, paused) == paused) return;
  (*parts_.counts)["links paused"] += paused ? 1 : 0;
  below_.ensemble()->Commit({cluster::Write::Put(path, cluster::EncodeLink(link))});
}

// As `group reset-offsets`. Only the group's coordinator accepts the request.
void SecondSite::ResetGroup() {
  source_tool_.After(absl::Milliseconds(random_.Between(200, 2500)), [this] {
    if (calm_) return;
    ResetGroup();
    broker::protocol::OffsetCommitRequest request{.group_id = "reset", .generation_id_or_member_epoch = -1};
    request.topics.push_back(
        {"alpha", {{.partition_index = 1, .committed_offset = static_cast<int64_t>(random_.Below(100))}}});
    for (const auto& each : *parts_.source.brokers)
      source_tool_.calls().Call(each->id(), kGroupLane, request, 8, absl::Seconds(1), [](const auto&) {});
  });
}

void SecondSite::KeepTombstones() {
  for (const char* const topic : {"table", kBalancesTopic}) {
    const std::string path = cluster::TopicConfigPath(topic);
    auto settings = cluster::SalvageConfig(parts_.source.below->Get(path)->data);
    EnsembleSession* const session = parts_.source.brokers->front()->session();
    if (std::exchange(settings["delete.retention.ms"], "3600000") == "3600000" || session == nullptr) continue;
    session->store()->Commit({cluster::Write::Put(path, cluster::EncodeConfig(settings))},
                             [](const cluster::WriteOutcome&) {});
  }
}

std::string SecondSite::LookAfter() {
  faults_.LookAfter();
  checker_.Watch();
  for (const auto& each : brokers_) {
    if (each->fatal().has_value()) return *each->fatal();
  }
  return judge_.violation() + truth_.violation() + below_.Violation();
}

void SecondSite::Calm() {
  calm_ = true;
  wire_faults_.cut_one_in = 0;
  wire_faults_.rate = std::max<size_t>(wire_faults_.rate, 100'000);
  faults_.End();
  if (expiring_producer_ != nullptr) expiring_producer_->Drain();
}

// ---- the operator ----

void SecondSite::ChangeTopics(const Edit& edit) {
  const std::string path = cluster::LinkPath(kSimLink);
  std::vector<cluster::Write> writes = {cluster::Write::Put(path, below_.Get(path)->data)};
  for (const std::string& name : topics_) {
    cluster::LinkedTopic topic = site_.Linked(name).value();
    edit(&topic);
    writes.push_back(
        cluster::Write::Put(cluster::LinkedTopicPath(site_.IdOf(name)), cluster::EncodeLinkedTopic(topic)));
  }
  below_.ensemble()->Commit(writes);
  checker_.SetPromoted(promoted_);
}

void SecondSite::Promote() {
  parts_.say("second site: the topics are promoted");
  promoted_ = true;
  asked_for_ends_.clear();
  ChangeTopics([this](cluster::LinkedTopic* topic) {
    topic->promoted = true;
    const auto ends = judge_.Ends();
    std::map<int32_t, cluster::LinkedPartition> partitions;
    for (const auto& [name, state] : judge_.states().states()) {
      if (name.topic != topic->name) continue;
      partitions[name.partition] =
          topic->AfterFailover(name.partition, ends.contains(name) ? ends.at(name) : -1, state.leader_epoch);
      if (partitions[name.partition].failover_epoch != broker::kNoEpoch) asked_for_ends_.insert(name);
    }
    topic->partitions = std::move(partitions);
  });
}

// As `link create --attach`.
void SecondSite::Attach() {
  parts_.say("second site: the topics are attached");
  promoted_ = false;
  ChangeTopics([this](cluster::LinkedTopic* topic) {
    *topic = {.link = kSimLink,
              .name = topic->name,
              .source_id = topic->source_id,
              .epoch_floor = topic->epoch_floor + 2 * cluster::kLinkEpochGap};
    for (const broker::TopicPartition& name : SteadyPartitions()) {
      if (name.topic == topic->name) topic->partitions[name.partition].unconfirmed = true;
    }
  });
  attached_ = true;
  StartProducer();
}

// Brokers are killed while they apply the permits.
void SecondSite::Rewind(const std::vector<broker::TopicPartition>& names) {
  using Action = cluster::RewindPlan::Action;
  // No run is long enough for the source's epochs to reach those that this site has used for itself.
  const bool as_old_site = attached_ && !random_.OneIn(3);
  for (const auto& [name, plan] : RewindPartitions(parts_.source, site_, below_.ensemble(), names, as_old_site)) {
    if (plan.action == Action::kKeep) continue;
    const char* const what = plan.action == Action::kCut ? "partitions rewound" : "partitions copied again";
    parts_.say(absl::StrCat("second site: ", what, ": ", name.ToString(), " at offset ", plan.cut));
    ++(*parts_.counts)[what];
    (*parts_.counts)["rewinds after a loss at the source"] += source_loses() ? 1 : 0;
    checker_.OnPermit(name);
  }
  if (parts_.seed % 5 == 0) return LetOneBrokerMissTheRewind();
  for (const auto& each : brokers_) {
    if (random_.OneIn(2)) continue;
    parts_.world->At(absl::Microseconds(random_.Below(random_.OneIn(2) ? 20'000 : 300'000)),
                     [this, &each] { faults_.CrashOne(*each, CrashKind::kKeepAll); });
  }
  quiet_at_ = parts_.world->now() + absl::Milliseconds(300);
}

// It returns with its old logs while the others restart.
void SecondSite::LetOneBrokerMissTheRewind() {
  ++(*parts_.counts)["rewinds that a broker missed"];
  SimBroker& absent = *brokers_[random_.Below(brokers_.size())];
  if (!absent.up()) return;
  parts_.say(absl::StrCat("second site: kill broker ", absent.id(), " until the others restart"));
  absent.Crash(CrashKind::kKeepAll);
  const absl::Duration absence = absl::Milliseconds(random_.Between(100, 4000));
  parts_.world->At(absence, [this, &absent] {
    for (const auto& each : brokers_) faults_.CrashOne(*each, CrashKind::kKeepAll);
    if (!absent.up()) absent.Start();
  });
  quiet_at_ = parts_.world->now() + absence;
}

// As `topic purge`, for segments that lost their topic id in a crash and were quarantined under a new one. Replicas of
// a deleted topic must be erased without this.
void SecondSite::PurgeUnidentified(const std::string& topic) {
  for (const auto& each : brokers_) {
    if (!each->up()) continue;
    for (const auto& [key, log] : each->node()->replicas()->quarantined()) {
      const std::string path = cluster::TombstonePath(key.first);
      if (key.second.topic != topic || judge_.EverHad(key.first) || below_.Get(path).has_value()) continue;
      ++(*parts_.counts)["conflicts purged"];
      below_.ensemble()->Commit({PutWithParents(path, cluster::EncodeTombstone({.topic = topic}))});
    }
  }
}

// ---- the end ----

std::vector<broker::TopicPartition> SecondSite::SteadyPartitions() const {
  std::vector<broker::TopicPartition> names;
  for (const auto& [name, state] : parts_.source.judge->states().states()) {
    if (topics_.contains(name.topic)) names.push_back(name);
  }
  return names;
}

bool SecondSite::Reports(const std::string& reason, const std::string& topic) const {
  cluster::LinkReports reports = {{kSimLink, {}}};
  for (const auto& each : brokers_) {
    const auto node = below_.Get(absl::StrCat(std::string(cluster::kLinkReportsPath), "/", each->id()));
    if (node.has_value()) cluster::AddLinkReports(node->data, &reports);
  }
  return std::ranges::any_of(reports[kSimLink].faults,
                             [&](const auto& fault) { return fault.reason == reason && fault.topic == topic; });
}

std::string SecondSite::WhyNotSettled() {
  if (parts_.world->now() <= quiet_at_) return "a broker is about to be killed";
  for (const std::string& topic : restores_ == nullptr ? std::set<std::string>() : topics_)
    restores_->GiveUpOnLostLogs(topic, [&](int32_t index) { return truth_.acknowledged_end({topic, index}) == 0; });
  if (expiring_producer_ != nullptr && !expiring_producer_->Idle()) return expiring_producer_->ToString();
  return parts_.source.judge->Unsettled() + judge_.Unsettled();
}

std::string SecondSite::WhyNotCaughtUp() {
  if (std::string why = WhyNotSettled(); !why.empty()) return why;
  std::string why;
  std::vector<broker::TopicPartition> broken;
  bool stale = false;
  for (const broker::TopicPartition& name : SteadyPartitions()) {
    const auto* const leader = site_.Leader(name);
    const auto linked = site_.Linked(name.topic);
    if (!linked.has_value() && Reports(cluster::kLinkConflict, name.topic)) PurgeUnidentified(name.topic);
    if (leader == nullptr || !linked.has_value()) return name.ToString() + " is not copied";
    const cluster::LinkedPartition state = linked->partition(name.partition);
    const bool diverged =
        (attached_ || source_loses()) && state.unconfirmed && Reports(cluster::kLinkDiverged, name.topic);
    if (leader->epoch() >= linked->epoch_floor && (state.stale || diverged)) {
      broken.push_back(name);
      stale |= state.stale;
    } else if (state.unconfirmed || leader->epoch() < linked->epoch_floor ||
               leader->high_watermark() != parts_.source.Leader(name)->high_watermark()) {
      why = absl::StrCat(name.ToString(), " is at ", leader->high_watermark(), ", and the source at ",
                         parts_.source.Leader(name)->high_watermark(), state.unconfirmed ? ", unconfirmed" : "");
    }
  }
  if (why.empty()) why = parts_.source.judge->Damaged() + judge_.Damaged();
  if (!why.empty()) return why;
  if (broken.empty()) return checker_.MissingOffset(SteadyPartitions()) + checker_.MissingLoss();
  // Only now, because a longer time for tombstones would hide that one was missed.
  if (stale) KeepTombstones();
  Rewind(broken);
  return "partitions are rewound";
}

bool SecondSite::AwaitOwnWrites() {
  const RecordTruth& own = own_truths_.back();
  const auto why_not = [&]() -> std::string {
    if (own.acknowledged() > 0) producers_.back()->Drain();
    if (own.acknowledged() == 0 || !producers_.back()->Idle()) return producers_.back()->ToString();
    if (std::string why = WhyNotSettled(); !why.empty()) return why;
    for (const broker::TopicPartition& name : SteadyPartitions()) {
      if (site_.Leader(name)->linked() || !site_.Leader(name)->log()->open_transactions().empty())
        return name.ToString() + " is not writable, or has an open transaction (C8)";
      if (checker_.CopiedEnd(name) < parts_.source.Leader(name)->high_watermark() &&
          !Reports(cluster::kLinkStranded, name.topic))
        return name.ToString() + " lacks records that are not reported as stranded (C7)";
      if (asked_for_ends_.contains(name) && !checker_.KnowsCopiedEnd(name))
        return name.ToString() + " does not record where its copied records end (C7)";
    }
    return judge_.Damaged();
  };
  if (!parts_.await(why_not)) return false;
  for (const broker::TopicPartition& name : SteadyPartitions()) checker_.CompareLogs(name, /*whole=*/false);
  const broker::log::PartitionLog& log = *site_.Leader(kWrittenAtBothSites)->log();
  const int64_t stored = log.end_offset() - checker_.CopiedEnd(kWrittenAtBothSites);
  const auto is_own = [](const auto& producer) { return producer.producer_id > INT32_MAX; };
  if (std::cmp_not_equal(stored, own.acknowledged()) || std::ranges::none_of(log.Producers(), is_own))
    truth_.Violated(absl::StrCat(own.acknowledged(), " records were acknowledged and ", stored,
                                 " stored, or their producer has a low id (C5)"));
  return true;
}

// The source's passing topic is no longer the one that was copied. The operator follows docs/links.md.
bool SecondSite::CopyRecreatedTopic() {
  const auto await = [this](const char* what, const std::function<bool()>& done) {
    return parts_.await([&] { return done() ? WhyNotSettled() : std::string(what); });
  };
  ++(*parts_.counts)["sources gone"];
  if (!await("a deleted source is not reported (C9)", [this] { return Reports(cluster::kLinkSourceGone, "gone"); }))
    return false;
  if (parts_.source_is_restored) return true;
  source_admin_.Create("gone", 3, 3);
  cluster::LinkedTopic kept = site_.Linked("gone").value();
  kept.promoted = true;
  checker_.OnFailover("gone");
  below_.ensemble()->Commit(
      {cluster::Write::Put(cluster::LinkedTopicPath(site_.IdOf("gone")), cluster::EncodeLinkedTopic(kept))});
  if (!await("a recreated topic is left behind (C7)", [this] { return Reports(cluster::kLinkConflict, "gone"); }))
    return false;
  below_.ensemble()->Commit({PutWithParents(cluster::DeleteTopicPath("gone"), "")});
  ++(*parts_.counts)["recreated topics copied"];
  return await("a recreated topic is not copied", [this] {
    const auto linked = site_.Linked("gone");
    if (!linked.has_value() && Reports(cluster::kLinkConflict, "gone")) PurgeUnidentified("gone");
    return linked.has_value() && !linked->promoted && linked->source_id == parts_.source.IdOf("gone");
  });
}

void SecondSite::Finish() {
  SetPaused(false);
  if (promoted_) {
    if (!AwaitOwnWrites()) return;
    Attach();
  }
  if (!parts_.await([this] { return WhyNotCaughtUp(); })) return;
  for (const broker::TopicPartition& name : SteadyPartitions()) checker_.CompareLogs(name, /*whole=*/true);
  const auto passing = site_.Linked("gone");
  if (passing.has_value() && passing->source_id != parts_.source.IdOf("gone") && !CopyRecreatedTopic()) return;
  Promote();
  AwaitOwnWrites();
  for (const auto& [name, count] : fault_counts_) (*parts_.counts)["second site: " + name] += count;
  for (const auto& each : brokers_) (*parts_.counts)["copied transactions aborted"] += each->SweptTransactions();
  (*parts_.counts)["responses cut"] += wire_faults_.cut;
  (*parts_.counts)["slow responses"] += wire_faults_.slow;
}

}  // namespace synod::sim
