#include "tests/sim/brokers/links/second_site.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/cluster/znode_codec.h"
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
      topics_{"alpha", "beta", "table", kLedgerTopic, kBalancesTopic},
      source_admin_(parts_.world, parts_.source_network, kSecondSiteNodes,
                    static_cast<int>(parts_.source.brokers->size()), {}, "") {
  below_.ensemble()->Commit(
      {PutWithParents(cluster::kClusterIdPath, cluster::EncodeClusterId(broker::TopicId{{2}}.ToString()))});
  if (parts_.seed % 4 == 2) {
    restores_ = std::make_unique<Restores>(below_.ensemble(), &judge_, &fault_counts_, /*hidden=*/false);
    faults_.AddRestores(restores_.get());
  }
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
  if (!parts_.source_is_restored && restores_ == nullptr) {
    topics_.insert(kExpiringTopic);
    source_admin_.Create(kExpiringTopic, 1, 3);
    expiring_producer_ = std::make_unique<SimProducer>(parts_.world, parts_.source_network, kSecondSiteNodes,
                                                       static_cast<int>(parts_.source.brokers->size()), &side_truth_,
                                                       ProducerOptions{{kExpiringTopic, 0}, Promise::kAtLeastOnce});
    expiring_producer_->Start();
  }
  if (random_.OneIn(3)) KeepTombstones();
  if (!parts_.await([this] { return judge_.Unsettled(); })) return;
  cluster::Link link{.topics = restores_ == nullptr ? ".*" : absl::StrJoin(topics_, "|"), .groups = ".*"};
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
  // A restore of the source can raise its epochs above those that the copy has used for itself.
  if (restores_ == nullptr && !parts_.source_is_restored && random_.OneIn(2)) {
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
    if (random_.OneIn(2)) return;
    ++(*parts_.counts)["cuts between the sites"];
    for (const auto& here : brokers_) {
      for (const auto& there : *parts_.source.brokers)
        parts_.source_network->Block(kSecondSiteNodes + here->id(), there->id());
    }
    parts_.world->At(absl::Milliseconds(random_.Between(100, 3000)), [this] { parts_.source_network->HealAll(); });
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
  ChangeTopics([this](cluster::LinkedTopic* topic) {
    topic->promoted = true;
    topic->partitions.clear();
    for (const auto& [name, end] : judge_.Ends()) {
      if (name.topic == topic->name) topic->partitions[name.partition].promoted_at = end;
    }
  });
}

// As `link create --attach` and `link rewind`.
void SecondSite::Rewind() {
  parts_.say("second site: the topics are rewound");
  promoted_ = false;
  ChangeTopics([this](cluster::LinkedTopic* topic) {
    *topic = {.link = kSimLink,
              .name = topic->name,
              .source_id = topic->source_id,
              .epoch_floor = topic->epoch_floor + 2 * cluster::kLinkEpochGap};
    for (const broker::TopicPartition& name : SteadyPartitions()) {
      const broker::log::PartitionLog& log = *site_.Leader(name)->log();
      if (name.topic != topic->name) continue;
      const int64_t cut = checker_.CopiedEnd(name);
      // Without a batch in common, the operator has it copied again.
      const bool rewinds = cut < log.end_offset() && !log.settings().compact;
      (*parts_.counts)["partitions rewound"] += rewinds ? 1 : 0;
      topic->partitions[name.partition] = {
          .unconfirmed = !rewinds, .rewind_epoch = log.last_epoch(), .rewind_offset = rewinds ? cut : -1};
    }
  });
  attached_ = true;
  StartProducer();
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
  for (const std::string& topic : restores_ == nullptr ? std::set<std::string>() : topics_)
    restores_->GiveUpOnLostLogs(topic, [&](int32_t index) { return truth_.acknowledged_end({topic, index}) == 0; });
  if (expiring_producer_ != nullptr && !expiring_producer_->Idle()) return expiring_producer_->ToString();
  return parts_.source.judge->Unsettled() + judge_.Unsettled();
}

std::string SecondSite::WhyNotCaughtUp() {
  if (std::string why = WhyNotSettled(); !why.empty()) return why;
  std::string why;
  std::set<std::string> broken;
  for (const broker::TopicPartition& name : SteadyPartitions()) {
    const auto* const leader = site_.Leader(name);
    const auto linked = site_.Linked(name.topic);
    if (!linked.has_value() && Reports(cluster::kLinkConflict, name.topic)) PurgeUnidentified(name.topic);
    if (leader == nullptr || !linked.has_value()) return name.ToString() + " is not copied";
    const cluster::LinkedPartition state = linked->partition(name.partition);
    const bool may_lack_proof = attached_ && (leader->log()->settings().compact || name.topic == kExpiringTopic);
    if (state.stale || (may_lack_proof && state.unconfirmed && Reports(cluster::kLinkDiverged, name.topic))) {
      broken.insert(name.topic);
    } else if (state.unconfirmed || leader->epoch() < linked->epoch_floor ||
               leader->high_watermark() != parts_.source.Leader(name)->high_watermark()) {
      why = absl::StrCat(name.ToString(), " is at ", leader->high_watermark(), ", and the source at ",
                         parts_.source.Leader(name)->high_watermark(), state.unconfirmed ? ", unconfirmed" : "");
    }
  }
  // Only now, because a longer time for tombstones would hide that one was missed.
  if (!why.empty() || broken.empty())
    return why.empty() ? checker_.MissingOffset(SteadyPartitions()) + judge_.Damaged() : why;
  KeepTombstones();
  (*parts_.counts)["topics copied again"] += broken.size();
  for (const std::string& topic : broken)
    below_.ensemble()->Commit({PutWithParents(cluster::DeleteTopicPath(topic), "")});
  return "topics are copied again";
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

void SecondSite::Finish() {
  if (promoted_) {
    if (!AwaitOwnWrites()) return;
    Rewind();
  }
  if (!parts_.await([this] { return WhyNotCaughtUp(); })) return;
  for (const broker::TopicPartition& name : SteadyPartitions()) checker_.CompareLogs(name, /*whole=*/true);
  if (const auto passing = site_.Linked("gone");
      passing.has_value() && passing->source_id != parts_.source.IdOf("gone")) {
    ++(*parts_.counts)["sources gone"];
    if (!parts_.await([this] {
          return Reports(cluster::kLinkSourceGone, "gone") ? WhyNotSettled() : "a deleted source is not reported (C9)";
        }))
      return;
  }
  Promote();
  AwaitOwnWrites();
  for (const auto& [name, count] : fault_counts_) (*parts_.counts)["second site: " + name] += count;
  for (const auto& each : brokers_) (*parts_.counts)["copied transactions aborted"] += each->SweptTransactions();
  (*parts_.counts)["responses cut"] += wire_faults_.cut;
}

}  // namespace synod::sim
