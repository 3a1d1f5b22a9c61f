#include "tests/sim/brokers/broker_run.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/sim/brokers/administrator.h"
#include "tests/sim/brokers/faults.h"
#include "tests/sim/brokers/group_member.h"
#include "tests/sim/brokers/groups/workload.h"
#include "tests/sim/brokers/links/second_site.h"
#include "tests/sim/brokers/memory_below.h"
#include "tests/sim/brokers/offset_path.h"
#include "tests/sim/brokers/producer.h"
#include "tests/sim/brokers/synod_below.h"
#include "tests/sim/brokers/tenant.h"
#include "tests/sim/brokers/transactions/topics.h"
#include "tests/sim/brokers/transactions/workload.h"

namespace synod::sim {
namespace {

using broker::TopicPartition;

constexpr absl::Duration kBeginPhase = absl::Seconds(10);
constexpr absl::Duration kFaultPhase = absl::Seconds(12);
constexpr absl::Duration kSettlePhase = absl::Seconds(60);
constexpr int kMembers = 3;
constexpr NodeNumber kFirstClient = 100;
constexpr char kRemovedTopic[] = "beta";  // whose znodes somebody removes and restores at the end

broker::BrokerOptions Options(Random* random) {
  broker::BrokerOptions options;
  options.topic_defaults = {{"segment.bytes", absl::StrCat(random->Between(2000, 60000))},
                            {"index.interval.bytes", "512"}};
  options.leader_rebalance_interval = absl::Seconds(3);
  options.replica_lag_time_max = absl::Milliseconds(random->Between(800, 3000));
  options.replica_fetch_wait_max = absl::Milliseconds(300);
  options.replica_fetch_max_bytes = static_cast<int32_t>(random->Between(1000, 100000));
  options.group_initial_rebalance_delay = absl::Milliseconds(100);
  options.group_session_timeout_min = absl::Seconds(1);
  options.retention_check_interval = absl::Milliseconds(random->Between(200, 1000));
  if (random->OneIn(4)) options.features_held_back = {std::string(broker::cluster::kPurgedOffsetFeature)};
  options.high_watermark_checkpoint_interval = absl::Seconds(1);
  options.transaction_sweep_interval = absl::Milliseconds(random->Between(200, 1500));
  if (random->OneIn(4)) options.transactional_id_expiration = absl::Seconds(1);
  options.consumer_groups.session_timeout = {absl::Seconds(2), absl::Seconds(2), absl::Seconds(2)};
  options.consumer_groups.heartbeat_interval = {absl::Milliseconds(200), absl::Milliseconds(200), absl::Seconds(1)};
  options.consumer_groups.assignment_interval.value = absl::Milliseconds(random->Below(3) * 150);
  options.rack_aware_fetch = random->OneIn(2);
  options.log_dir_slow = absl::Milliseconds(random->Between(300, 800));
  if (random->OneIn(10)) options.features_held_back.emplace_back(broker::cluster::kLogDirsFeature);
  return options;
}

// Every other seed stands on a simulated Synod ensemble, the others on one in memory, which is faster and has worse
// manners. Half of those also restore it from backups.
std::unique_ptr<EnsembleBelow> MakeBelow(uint64_t seed, World* world) {
  if (seed % 2 == 0) return std::make_unique<SynodBelow>(world);
  return std::make_unique<MemoryBelow>(world);
}

// A broken invariant aborts the process. While this object lives, the message then also says when.
class AbortNotice {
 public:
  explicit AbortNotice(const World* world) : before_(std::signal(SIGABRT, &Print)) { running = world; }
  AbortNotice(const AbortNotice&) = delete;
  ~AbortNotice() { std::signal(SIGABRT, before_); }

 private:
  static void Print(int) {
    std::fprintf(stderr, "  in event %lu, at %.6f s\n", running->events(), absl::ToDoubleSeconds(running->now()));
  }

  static inline const World* running = nullptr;
  void (*const before_)(int);
};

class Cluster {
 public:
  Cluster(const RunOptions& options, bool hide_restores, bool linked = false)
      : options_(options),
        world_(options.seed),
        random_(world_.random().Fork()),
        network_(&world_),
        below_(MakeBelow(options.seed, &world_)),
        judge_(&world_, below_.get(), &brokers_, &truth_),
        plan_(options.seed, options.faults, options.on_fault),
        faults_(&world_, &network_, below_.get(), &judge_, &brokers_, &plan_, &counts_,
                [this](const std::string& what) { Say(what); }) {
    const int brokers = options.machines != 0 ? options.machines : static_cast<int>(random_.Between(3, 5));
    below_->Observe([this](const std::vector<broker::cluster::ZnodeChange>& changes) { BackUp(changes); });
    if (options.seed % 4 == 1) {
      restores_ = std::make_unique<Restores>(static_cast<MemoryBelow*>(below_.get())->ensemble(), &judge_, &counts_,
                                             hide_restores);
      faults_.AddRestores(restores_.get());
    }
    broker::BrokerOptions common = Options(&random_);
    if (options.seed % 7 == 0) common.features_held_back.emplace_back(broker::cluster::kLogComparisonFeature);
    common.deleted_topic_retention = absl::Seconds(2) * (options.seed % 3);
    // On both kinds of ensemble, and without restores, which take acknowledged ACLs back.
    common.authorizer = options.seed % 16 == 6 || options.seed % 16 == 7;
    common.super_users = {broker::access::kAnonymous};
    if (common.authorizer) tenant_ = std::make_unique<Tenant>(&world_, &network_, NextClient(), brokers);
    for (int id = 1; id <= brokers; ++id)
      brokers_.push_back(std::make_unique<SimBroker>(&world_, &network_, below_.get(), id, common));
    for (int32_t i = 0; i < 3; ++i) steady_.push_back({"alpha", i});
    for (int32_t i = 0; i < 2; ++i) steady_.push_back({"beta", i});
    admin_ = std::make_unique<Administrator>(
        &world_, &network_, NextClient(), brokers,
        std::vector<std::string>{"alpha", "beta", "table", kLedgerTopic, kBalancesTopic}, "gone");
    for (const TopicPartition& partition : steady_) {
      AddProducer(partition, Promise::kExactlyOnce);
      AddProducer(partition, random_.OneIn(2) ? Promise::kExactlyOnce : Promise::kAtLeastOnce);
      if (random_.OneIn(2)) AddProducer(partition, Promise::kMayBeLost);
    }
    AddProducer({"table", 0}, Promise::kAtLeastOnce);
    AddProducer({"gone", 0}, Promise::kExactlyOnce);
    AddProducer({"gone", 1}, Promise::kAtLeastOnce);
    for (int i = 0; i < kMembers; ++i) {
      members_.push_back(
          std::make_unique<GroupMember>(&world_, &network_, NextClient(), brokers, &truth_, "readers", steady_,
                                        [this](const std::string& group, const TopicPartition& partition,
                                               int64_t offset) { judge_.OnCommitted(group, partition, offset); }));
    }
    transactions_ = std::make_unique<TransactionWorkload>(
        TransactionWorkload::Parts{&world_, &network_, NextClient(), below_.get(), &judge_, &brokers_, &truth_,
                                   &counts_, common.transaction_sweep_interval});
    groups_ = std::make_unique<GroupWorkload>(&world_, &network_, NextClient(), brokers,
                                              tenant_ != nullptr ? tenant_->client() : nullptr, &group_checker_);
    if (linked) {
      second_site_ = std::make_unique<SecondSite>(SecondSite::Parts{options.seed,
                                                                    &world_,
                                                                    &network_,
                                                                    {below_.get(), &judge_, &brokers_},
                                                                    restores_ != nullptr,
                                                                    common,
                                                                    &counts_,
                                                                    std::bind_front(&Cluster::Say, this),
                                                                    std::bind_front(&Cluster::AwaitSecondSite, this)});
    }
    if (restores_ == nullptr) return;
    restores_->Observe([this](const auto& nodes) {
      transactions_->OnRestore(nodes);
      group_checker_.OnRestore();
    });
  }

  RunResult Run() {
    for (const auto& broker : brokers_) broker->Start();
    admin_->Create("alpha", 3, 3);
    admin_->Create("beta", 2, 2);
    admin_->Create("table", 1, 3);
    admin_->Create(kLedgerTopic, 1, 3);
    admin_->Create(kBalancesTopic, 1, 3);
    StepUntil(kBeginPhase, [this] { return judge_.topics_born() == 5 && judge_.Unsettled().empty(); });
    if (failure_.empty() && !judge_.Unsettled().empty()) Fail("it does not begin: " + judge_.Unsettled());
    if (second_site_ != nullptr && failure_.empty()) second_site_->Start();
    for (const auto& producer : producers_) producer->Start();
    for (const auto& member : members_) member->Start();
    admin_->Start();
    groups_->Start();
    if (failure_.empty()) transactions_->Start();
    if (tenant_ != nullptr) tenant_->Start();
    if (restores_ != nullptr) restores_->BackUp();
    // The first backup has no transactions.
    if (restores_ != nullptr && random_.OneIn(2))
      world_.At(absl::Milliseconds(random_.Between(200, 1000)), [this] { restores_->BackUp(); });
    faults_.Begin();
    LoseMembers();
    StepUntil(kFaultPhase, nullptr);
    Calm();
    StepUntil(kSettlePhase, [this] { return WhyNotQuiet().empty(); });
    // A power cut can take the replicas of followers that never synced. No acknowledged record may be lost by this.
    while (failure_.empty() && !WhyNotQuiet().empty() && faults_.GiveUpCorruptLastCopy())
      StepUntil(kSettlePhase, [this] { return WhyNotQuiet().empty(); });
    if (failure_.empty() && !WhyNotQuiet().empty()) Fail("not quiet long after the faults ended: " + WhyNotQuiet());
    if (failure_.empty()) judge_.JudgeLogs();
    if (failure_.empty()) transactions_->Finish();
    groups_->Stop();
    if (tenant_ != nullptr) JudgeAcls();
    LookForViolations();
    if (failure_.empty() && second_site_ != nullptr) second_site_->Finish();
    if (failure_.empty() && restores_ == nullptr && second_site_ == nullptr) RemoveAndRestoreZnodes();
    if (failure_.empty() && options_.seed % 4 == 3 && second_site_ == nullptr) DeleteAndRelabel();
    LookForViolations();
    return Result();
  }

 private:
  NodeNumber NextClient() { return kFirstClient + clients_++; }

  void AddProducer(const TopicPartition& partition, Promise promise) {
    ProducerOptions options;
    options.partition = partition;
    options.promise = promise;
    options.think = absl::Milliseconds(random_.Between(10, 100));
    options.in_flight = random_.Between(1, 5);
    options.topic_may_go = partition.topic == "gone";
    producers_.push_back(std::make_unique<SimProducer>(&world_, &network_, NextClient(),
                                                       static_cast<int>(brokers_.size()), &truth_, std::move(options)));
  }

  // ---- driving ----

  void StepUntil(absl::Duration within, const std::function<bool()>& done) {
    const absl::Duration end = world_.now() + within;
    int since_look = 0;
    while (failure_.empty() && world_.now() < end && world_.Step()) {
      faults_.LookAfter();
      LookForViolations();
      if (done != nullptr && ++since_look >= 200) {
        since_look = 0;
        if (done()) return;
      }
    }
  }

  bool AwaitSecondSite(const std::function<std::string()>& why_not) {
    std::string why = "nothing happens";
    StepUntil(kSettlePhase, [&] { return (why = why_not()).empty(); });
    if (!why.empty()) Fail("second site: " + why);
    return failure_.empty();
  }

  void LookForViolations() {
    if (const std::string why = second_site_ == nullptr ? "" : second_site_->LookAfter(); !why.empty())
      Fail("second site: " + why);
    if (!judge_.violation().empty()) Fail(judge_.violation());
    if (!truth_.violation().empty()) Fail(truth_.violation());
    if (!below_->Violation().empty()) Fail(below_->Violation());
    for (const auto& broker : brokers_) {
      if (broker->fatal().has_value()) Fail(*broker->fatal());
    }
  }

  void Fail(const std::string& why) {
    if (failure_.empty()) failure_ = absl::StrCat("at ", absl::FormatDuration(world_.now()), ": ", why);
  }

  void Say(const std::string& what) {
    if (options_.verbose) std::fprintf(stderr, "%10.6f %s\n", absl::ToDoubleSeconds(world_.now()), what.c_str());
  }

  void LoseMembers() {
    world_.At(absl::Milliseconds(random_.Between(500, 4000)), [this] {
      if (calm_) return;
      ++counts_["members lost"];
      members_[random_.Below(members_.size())]->Die(absl::Milliseconds(random_.Between(50, 4000)));
      LoseMembers();
    });
  }

  // ---- the end ----

  void Calm() {
    calm_ = true;
    faults_.End();
    if (second_site_ != nullptr) second_site_->Calm();
    admin_->Stop();
    transactions_->Calm();
    groups_->Calm();
    if (tenant_ != nullptr) tenant_->Stop();
    for (const auto& producer : producers_) producer->Drain();
  }

  void JudgeAcls() {
    const auto znode = below_->Get("/kafka-acl/Topic/beta");
    for (const std::string& why : {tenant_->violation(), tenant_->LostEntry(znode.has_value() ? znode->data : "")}) {
      if (!why.empty()) Fail(why);
    }
    counts_["ACL changes"] += tenant_->changes();
    counts_["fetches allowed by ACLs"] += tenant_->allowed();
    counts_["fetches denied"] += tenant_->denied();
  }

  // The two cases in which a recovery needs the operator although no disk was lost (docs/backup.md).
  void HelpRecoveries() {
    // The topic was deleted after the backup, and only some of its replicas were erased.
    restores_->GiveUpOnLostLogs("gone", [](int32_t) { return true; });
    // The last leader's log is empty, and another replica has records that were never committed.
    for (const char* const topic : {"alpha", "beta", "table", kLedgerTopic, kBalancesTopic})
      restores_->GiveUpOnLostLogs(topic, [&](int32_t index) { return truth_.acknowledged_end({topic, index}) == 0; });
  }

  std::string WhyNotQuiet() {
    if (restores_ != nullptr) HelpRecoveries();
    const bool passing = below_->Get("/brokers/topics/gone").has_value();
    for (const auto& producer : producers_) {
      if (!passing && producer->topic_may_go()) producer->GiveUp();
      if (!producer->Idle()) return producer->ToString();
    }
    if (const std::string why = judge_.Unsettled(); !why.empty()) return why;
    if (restores_ == nullptr && judge_.Quarantined() > 0)
      return "a replica of a topic that was deleted in order is in quarantine (B9)";
    if (std::string why = transactions_->WhyNotQuiet(); !why.empty()) return why;
    if (std::string why = groups_->WhyNotQuiet(); !why.empty()) return why;
    const std::map<TopicPartition, int64_t> ends = judge_.Ends();
    size_t read = 0;
    for (const auto& member : members_) {
      if (!member->CaughtUp(ends)) return member->ToString();
      read += member->reading().size();
    }
    for (const auto& broker : brokers_) {
      if (std::string why = broker->UnsettledDirectory(); !why.empty()) return why;
    }
    return read == steady_.size() ? judge_.Damaged() : "the group reads not each partition once";
  }

  // ---- znodes that somebody removes (B9) ----

  void BackUp(const std::vector<broker::cluster::ZnodeChange>& changes) {
    for (const broker::cluster::ZnodeChange& change : changes) {
      if (change.data.has_value() && broker::cluster::ParseImagePath(change.path).name == kRemovedTopic)
        backup_[change.path] = *change.data;
    }
  }

  // Through the session of a broker, which a disk fault that was set earlier may still end.
  void CommitAsOperator(const std::vector<broker::cluster::Write>& writes, const std::function<bool()>& done) {
    for (int attempt = 0; attempt < 5 && failure_.empty() && !done(); ++attempt) {
      if (EnsembleSession* session = brokers_.front()->session())
        session->store()->Commit(writes, [](const broker::cluster::WriteOutcome&) {});
      StepUntil(kBeginPhase, done);
    }
  }

  // One broker is down when the znodes disappear, or restarts while they are missing. No record or offset may be lost.
  void RemoveAndRestoreZnodes() {
    namespace cluster = broker::cluster;
    for (const auto& member : members_) member->Die(absl::Hours(1));
    for (const auto& broker : brokers_) broker->RememberHeld();
    const std::string path = cluster::TopicPath(kRemovedTopic);
    const std::string offset_path = GroupOffsetPath("readers", {kRemovedTopic, 0});
    const bool has_offset = below_->Get(offset_path).has_value();
    size_t replicas = 0;
    const cluster::TopicInfo topic = *cluster::DecodeTopic(backup_.at(path));
    for (const cluster::PartitionInfo& partition : topic.partitions) replicas += partition.replicas.size();
    SimBroker& restarted = *brokers_[1 + random_.Below(brokers_.size() - 1)];
    Say(absl::StrCat("the znodes of ", kRemovedTopic, " are removed, and broker ", restarted.id(), " restarts"));
    if (random_.OneIn(2)) restarted.Crash(CrashKind::kAny);
    CommitAsOperator({cluster::Write::DeleteTree(path)}, [&] { return !below_->Get(path).has_value(); });
    restarted.Crash(CrashKind::kAny);
    restarted.Start();
    StepUntil(kSettlePhase, [&] { return judge_.Quarantined() == replicas; });
    if (judge_.Quarantined() != replicas) return Fail("replicas whose znodes were removed are not in quarantine (B9)");
    counts_["replicas quarantined"] += replicas;
    std::vector<cluster::Write> writes;
    for (const auto& [znode, data] : backup_) {
      writes.push_back(cluster::Write::Put(znode, data));
      writes.back().make_parents = true;
      if (auto state = cluster::DecodePartitionState(data, 0); state.ok()) {
        state->leader_epoch = state->leader_epoch + 1;
        writes.back().data = cluster::EncodePartitionState(*state);
      }
    }
    const auto back = [&] {
      return below_->Get(path).has_value() && judge_.Unsettled().empty() && judge_.Damaged().empty();
    };
    CommitAsOperator(writes, [&] { return below_->Get(path).has_value(); });
    StepUntil(kSettlePhase, back);
    if (!back()) return Fail("the topic does not return from quarantine (B9): " + judge_.Unsettled());
    if (has_offset && !below_->Get(offset_path).has_value()) return Fail("offsets went with the topic's znodes (B9)");
    judge_.JudgeLogs();
  }

  // The brokers' part of `synod topic undelete`, with a power cut. Every replica must keep its records (B30).
  void DeleteAndRelabel() {
    namespace cluster = broker::cluster;
    const std::string path = cluster::TopicPath(kRemovedTopic);
    const cluster::TopicInfo topic = *cluster::DecodeTopic(below_->Get(path)->data);
    cluster::Tombstone tombstone{kRemovedTopic, INT64_MAX / 2, cluster::KeptTopic{INT64_MAX, 1}};
    const auto store = [&](std::vector<cluster::Write> writes) {
      const cluster::Write write = {.kind = cluster::Write::Kind::kPut,
                                    .path = cluster::TombstonePath(topic.id),
                                    .data = cluster::EncodeTombstone(tombstone),
                                    .make_parents = true};
      writes.push_back(write);
      CommitAsOperator(writes, [&] { return below_->Get(write.path) && below_->Get(write.path)->data == write.data; });
    };
    store({cluster::Write::DeleteTree(path)});
    StepUntil(absl::Seconds(1), nullptr);
    tombstone.kept->new_id = broker::TopicId{{1}};
    tombstone.kept->new_name = "undeleted";
    store({});
    SimBroker& restarted = *brokers_[random_.Below(brokers_.size())];
    restarted.Crash(CrashKind::kAny);
    restarted.Start();
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
      for (const broker::BrokerId id : topic.partitions[i].replicas) {
        const auto kept = [&] {
          return brokers_[id.value() - 1]->HeldEnd(broker::TopicId{{1}}, i) >=
                 truth_.acknowledged_end({kRemovedTopic, i});
        };
        if (!kept()) StepUntil(kSettlePhase, kept);
        if (!kept()) return Fail("a replica of a deleted topic has not kept its records (B30)");
        ++counts_["replicas undeleted"];
      }
    }
  }

  RunResult Result() {
    const auto add = [this](const std::string& name, uint64_t count) { counts_[name] += count; };
    for (const auto& producer : producers_) {
      add("batches re-sent", producer->counts().resent);
      add("produces refused", producer->counts().refused);
      add("producer ids renewed", producer->counts().restarted);
    }
    for (const auto& member : members_) {
      add("rounds joined", member->counts().joined);
      add("commits", member->counts().commits);
      add("members fenced", member->counts().fenced);
      add("coordinators moved", member->counts().moved);
    }
    for (const auto& broker : brokers_) {
      add("followers diverged", broker->counts().diverged);
      add("fetches below a purged offset", broker->counts().below_purged);
      add("directories reported slow", broker->counts().slow);
      add("directories reported offline", broker->counts().offline);
      add("directories reopened", broker->counts().reopened);
      add("replicas moved between directories", broker->counts().moved);
      add("crashes during a move", broker->counts().moves_crashed);
      add("truncations of committed records", broker->truncations().committed_truncations());
      for (const auto& volume : broker->volumes()) add("failed reads", volume->failed_reads());
      add("in-sync shrinks", broker->counts().shrinks);
      add("in-sync expands", broker->counts().expands);
    }
    below_->AddCounts(&counts_);
    add("topics created", admin_->counts().created);
    add("topics deleted", admin_->counts().deleted);
    add("reassignments", admin_->counts().moved);
    add("records acknowledged", truth_.acknowledged());
    add("records read", truth_.read());
    add("elections", judge_.states().elections());
    add("partitions begun anew", judge_.states().begun_anew());
    add("controllers", restores_ == nullptr ? static_cast<uint64_t>(judge_.states().controller_epoch()) : 0);
    add("group slots moved", judge_.states().slot_moves());
    counts_["simulated seconds"] += static_cast<uint64_t>(absl::ToInt64Seconds(world_.now()));
    return {failure_, counts_, world_.events(), world_.trace(), plan_.struck()};
  }

  const RunOptions options_;
  World world_;
  const AbortNotice abort_notice_{&world_};
  Random random_;
  BrokerNetwork network_;
  const std::unique_ptr<EnsembleBelow> below_;
  RecordTruth truth_;
  RunCounts counts_;
  ClusterJudge::Brokers brokers_;
  ClusterJudge judge_;
  FaultPlan plan_;
  BrokerFaults faults_;
  std::unique_ptr<Restores> restores_;
  std::vector<TopicPartition> steady_;
  int clients_ = 0;
  std::unique_ptr<Administrator> admin_;
  std::unique_ptr<Tenant> tenant_;  // null without an authorizer
  std::vector<std::unique_ptr<SimProducer>> producers_;
  std::vector<std::unique_ptr<GroupMember>> members_;
  std::unique_ptr<TransactionWorkload> transactions_;
  GroupChecker group_checker_{absl::StrCat("mixed-", random_.Below(100)), below_.get(), &truth_, &counts_};
  std::unique_ptr<GroupWorkload> groups_;
  std::map<std::string, std::string> backup_;  // the last content of the znodes of kRemovedTopic
  std::unique_ptr<SecondSite> second_site_;
  bool calm_ = false;
  std::string failure_;
};

}  // namespace

RunResult RunBrokers(const RunOptions& options) { return Cluster(options, /*hide_restores=*/false).Run(); }

RunResult RunLinkedClusters(const RunOptions& options) {
  return Cluster(options, /*hide_restores=*/false, /*linked=*/true).Run();
}

RunResult RunBrokersWithHiddenRestores(const RunOptions& options) {
  return Cluster(options, /*hide_restores=*/true).Run();
}

}  // namespace synod::sim
