#include "tests/exhaustive/elections/small_partition.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/znode_codec.h"
#include "broker/controller/election.h"

namespace synod::broker::search {
namespace {

bool IsPrefix(const std::vector<LeaderEpoch>& part, const std::vector<LeaderEpoch>& whole) {
  return part.size() <= whole.size() && std::equal(part.begin(), part.end(), whole.begin());
}

void AppendLog(const std::vector<LeaderEpoch>& log, std::string* key) {
  for (const LeaderEpoch epoch : log) key->push_back(static_cast<char>('a' + epoch.value()));
  key->push_back('|');
}

}  // namespace

SmallPartition::SmallPartition(const Bounds& bounds) : left_(bounds) {
  for (int b = 0; b < kBrokers; ++b) partition_.replicas.emplace_back(b);
  partition_.state = controller::FirstState(partition_, Registered(), LeaderEpoch(0));
  partition_.state->start = AgreedStart();
  Look(0);
  Settle();
}

void SmallPartition::ForEachSuccessor(const Visit& visit) const {
  const auto attempt = [&](bool enabled, const char* name, int b, const auto& step) {
    if (!enabled) return;
    SmallPartition next = *this;
    if (!step(next)) return;
    next.Settle();
    visit(name, b, std::move(next));
  };
  // A leader that runs stays, so no election can follow.
  if (left_.crashes == 0 && (Leads(0) || Leads(1) || Leads(2))) return;
  constexpr const char* kCrashes[] = {"",          "0 crashes",     "1 crashes",     "0 and 1 crash",
                                      "2 crashes", "0 and 2 crash", "1 and 2 crash", "all crash"};
  for (int set = 1; set < 1 << kBrokers; ++set)
    attempt(left_.crashes > 0, kCrashes[set], -1, [set](SmallPartition& next) { return next.Crash(set); });
  attempt(true, "the controller decides", -1, [](SmallPartition& next) { return next.Control(); });
  attempt(change_.has_value(), "the leader's write arrives", -1,
          [](SmallPartition& next) { return next.LandChange(); });
  for (int b = 0; b < kBrokers; ++b) {
    const Broker& broker = brokers_[b];
    attempt(broker.runs && partition_.state->leader == BrokerId(b) && IsInSync(b), "reads the state", b,
            [b](auto& next) { return next.Look(b); });
    attempt(Leads(b) && left_.records > 0, "appends", b, [b](auto& next) { return next.Append(b); });
    attempt(Leads(b) && left_.deletes, "deletes records", b, [b](auto& next) { return next.Delete(b); });
    attempt(Leads(b) && !change_.has_value(), "begins a change", b, [b](auto& next) { return next.BeginChange(b); });
    attempt(broker.runs && !Leads(b), "fetches", b, [b](auto& next) { return next.Fetch(b); });
    attempt(!broker.runs && broker.registered, "loses its session", b, [b](auto& next) { return next.Expire(b); });
    if (broker.runs) continue;
    attempt(true, "starts", b, [b](auto& next) { return next.Start(b, DiskFault::kNone, 0); });
    const size_t lengths = left_.fault == DiskFault::kReplaced ? 1 : broker.log.size();
    for (size_t length = 0; left_.fault != DiskFault::kNone && length < lengths; ++length)
      attempt(true, "starts with a bad disk", b, [&](auto& next) { return next.Start(b, left_.fault, length); });
  }
}

// Versions only rise, so the key has their equalities instead.
std::string SmallPartition::Key() const {
  const cluster::PartitionState& state = *partition_.state;
  std::string key = absl::StrCat(left_.records, left_.crashes, static_cast<int>(left_.fault), left_.deletes,
                                 cluster::EncodePartitionState(state));
  AppendLog(committed_, &key);
  if (change_.has_value()) {
    absl::StrAppend(&key, change_->broker, change_->life, change_->state.version == state.version,
                    cluster::EncodePartitionState(change_->state));
  }
  for (const Broker& broker : brokers_) {
    AppendLog(broker.log, &key);
    absl::StrAppend(&key, broker.high_watermark, broker.runs, broker.registered, broker.life, broker.disk,
                    broker.outdated, broker.reported);
    if (!broker.leadership.has_value()) continue;
    const replication::Leadership& leadership = *broker.leadership;
    absl::StrAppend(&key, cluster::EncodePartitionState(leadership.state()),
                    leadership.state().version == state.version, leadership.epoch_start(),
                    leadership.WantsToMoveStart(now_), broker.changing, broker.told_of_brokers);
    for (int b = 0; b < kBrokers; ++b) absl::StrAppend(&key, broker.told_of_followers[b], broker.removed[b], "|");
  }
  return key;
}

bool SmallPartition::IsStuck() const {
  bool compared = false;
  return partition_.state->leader == kNoBroker && !Decision(&compared).has_value() &&
         std::ranges::all_of(brokers_, [](const Broker& broker) { return broker.runs; });
}

// ---- what the product's rules are told ----

Registration SmallPartition::RegistrationOf(int b) const {
  return {brokers_[b].life, absl::StrCat("disk", brokers_[b].disk)};
}

controller::Brokers SmallPartition::Registered() const {
  controller::Brokers registered;
  for (int b = 0; b < kBrokers; ++b) {
    if (!brokers_[b].registered) continue;
    cluster::BrokerInfo& info = registered[BrokerId(b)];
    info.id = BrokerId(b);
    info.registration = RegistrationOf(b);
    info.features.emplace(cluster::kEligibleReplicasFeature);
  }
  return registered;
}

replication::Assignment SmallPartition::Assignment() const {
  replication::Assignment assignment{.replicas = partition_.replicas};
  for (int b = 0; b < kBrokers; ++b) {
    if (brokers_[b].registered) assignment.registered[BrokerId(b)] = RegistrationOf(b);
  }
  assignment.min_insync_replicas = 2;
  assignment.journaled = assignment.compares_logs = assignment.agrees_start = true;
  return assignment;
}

cluster::ReplicaReport SmallPartition::ReportOf(int b) const {
  const Broker& broker = brokers_[b];
  cluster::ReplicaReport report;
  report.end_offset = std::ssize(broker.log);
  report.last_epoch = broker.log.empty() ? kNoEpoch : broker.log.back();
  report.high_watermark = broker.high_watermark;
  report.outdated = broker.outdated;
  for (size_t end = static_cast<size_t>(broker.high_watermark) + 1; end < broker.log.size(); ++end) {
    if (broker.log[end - 1] != broker.log[end])
      report.earlier_epochs.push_back({broker.log[end - 1], static_cast<int64_t>(end)});
  }
  return report;
}

// As PartitionStates::Next puts the rules together.
std::optional<cluster::PartitionState> SmallPartition::Decision(bool* compared) const {
  const controller::Brokers registered = Registered();
  const controller::ElectionRules rules{.compare_logs = true};
  std::optional<cluster::PartitionState> next = controller::NextState(partition_, registered, rules);
  if (next.has_value() || partition_.state->leader != kNoBroker) return next;
  std::array<cluster::ReplicaReport, kBrokers> logs;
  controller::ReplicaReports reports;
  for (int b = 0; b < kBrokers; ++b) {
    if (brokers_[b].reported && brokers_[b].registered) reports[BrokerId(b)] = &(logs[b] = ReportOf(b));
  }
  const std::optional<controller::Comparison> comparison =
      controller::CompareLogs(partition_, reports, registered, {}, /*unclean=*/false, left_.absence);
  if (!comparison.has_value() || comparison->current.empty()) return std::nullopt;
  *compared = true;
  return controller::StateAfter(*comparison, partition_, reports, registered, rules);
}

bool SmallPartition::IsInSync(int b) const {
  const auto member = partition_.state->registrations.find(BrokerId(b));
  return member != partition_.state->registrations.end() && member->second == RegistrationOf(b);
}

std::string SmallPartition::RegisteredLives() const {
  std::string lives;
  for (const Broker& broker : brokers_) absl::StrAppend(&lives, broker.registered ? broker.life : 0);
  return lives;
}

// ---- steps ----

bool SmallPartition::Look(int b) {
  Broker& broker = brokers_[b];
  const cluster::PartitionState& state = *partition_.state;
  broker.told_of_brokers = RegisteredLives();
  if (Leads(b) && broker.leadership->state().leader_epoch == state.leader_epoch) {
    broker.changing &= state.version == broker.leadership->state().version;
    for (const BrokerId id : broker.leadership->state().isr) broker.removed[id.value()] |= !Contains(state.isr, id);
    broker.leadership->SetAssignment(Assignment());
    broker.leadership->OnState(state);
    return true;
  }
  const auto start = static_cast<size_t>(state.start->offset);
  if (committed_.size() > start && !IsPrefix(committed_, broker.log))
    violation_ = absl::StrCat("broker ", b, " leads without a committed record");
  // A log that ends below the agreed start begins again there.
  if (!IsPrefix(committed_, broker.log)) broker.log = committed_;
  const int64_t end = std::ssize(broker.log);
  broker.high_watermark = std::max(broker.high_watermark, state.start->offset);
  broker.told_of_followers = {};
  broker.removed = {};
  broker.changing = false;
  broker.leadership.emplace(BrokerId(b),
                            replication::Leadership::Beginning{.state = state,
                                                               .epoch_start = end,
                                                               .synced_offset = end,
                                                               .high_watermark = broker.high_watermark,
                                                               .now = now_,
                                                               .lag_time_max = absl::ZeroDuration(),
                                                               .last_epoch = end > 0 ? broker.log.back() : kNoEpoch},
                            Assignment());
  return true;
}

bool SmallPartition::Append(int b) {
  Broker& broker = brokers_[b];
  if (broker.leadership->under_min_insync()) return false;
  --left_.records;
  broker.leadership->OnAppended(std::ssize(broker.log), now_);
  broker.log.push_back(broker.leadership->state().leader_epoch);
  broker.leadership->OnSynced(std::ssize(broker.log));
  return true;
}

bool SmallPartition::Delete(int b) {
  if (brokers_[b].high_watermark == 0) return false;
  left_.deletes = false;
  brokers_[b].leadership->WantStart({1, 1}, /*urgent=*/true);
  return true;
}

// The follower truncates what diverges, says where it is, and stores the rest. It acknowledges that by its next fetch.
bool SmallPartition::Fetch(int b) {
  Broker& follower = brokers_[b];
  int l = 0;
  while (l < kBrokers && !Leads(l)) ++l;
  if (l == kBrokers) return false;
  Broker& leader = brokers_[l];
  const int64_t offset = std::ranges::mismatch(follower.log, leader.log).in1 - follower.log.begin();
  leader.leadership->OnFetched(BrokerId(b), follower.life, offset, 0, std::ssize(leader.log), now_);
  leader.told_of_followers[b] = absl::StrCat(follower.life, offset);
  leader.removed[b] = false;
  follower.log = leader.log;
  follower.high_watermark = std::max(follower.high_watermark, leader.leadership->high_watermark());
  return true;
}

bool SmallPartition::BeginChange(int b) {
  Broker& broker = brokers_[b];
  std::optional<cluster::PartitionState> wanted = broker.leadership->BeginChange(std::ssize(broker.log), now_);
  if (!wanted.has_value()) return false;
  broker.changing = true;
  change_ = {b, broker.life, *std::move(wanted)};
  return true;
}

// The writer learns the outcome when it next reads the state.
bool SmallPartition::LandChange() {
  const Change change = *std::exchange(change_, std::nullopt);
  if (change.state.version == partition_.state->version) Write(change.state);
  return true;
}

bool SmallPartition::Control() {
  std::optional<cluster::PartitionState> next = Decision(&compared_logs_);
  if (!next.has_value()) return false;
  Write(*std::move(next));
  return true;
}

bool SmallPartition::Crash(int set) {
  --left_.crashes;
  for (int b = 0; b < kBrokers; ++b) {
    Broker& broker = brokers_[b];
    if ((set >> b & 1) == 0) continue;
    if (!std::exchange(broker.runs, false)) return false;
    if (!broker.reported) broker.high_watermark = 0;  // nothing will read it
    broker.leadership.reset();
  }
  return true;
}

bool SmallPartition::Expire(int b) {
  brokers_[b].registered = brokers_[b].reported = false;
  return true;
}

// The stored high watermark lags, so it may be 0.
bool SmallPartition::Start(int b, DiskFault fault, size_t length) {
  Broker& broker = brokers_[b];
  broker.runs = broker.registered = true;
  broker.reported = false;
  broker.high_watermark = 0;
  ++broker.life;
  if (fault != DiskFault::kNone) {
    broker.log.resize(length);
    broker.disk += fault == DiskFault::kReplaced ? 1 : 0;
    broker.outdated = fault == DiskFault::kOld;
    left_.fault = DiskFault::kNone;
  }
  return true;
}

void SmallPartition::Write(cluster::PartitionState state) {
  const AgreedStart before = *partition_.state->start;
  if (!state.start.has_value() || state.start->RaisedTo(before) != *state.start) violation_ = "the agreed start falls";
  if (state.start.value_or(before).offset > std::ssize(committed_))
    violation_ = "the start passes the committed records";
  state.version = partition_.state->version + 1;
  partition_.state = std::move(state);
  for (Broker& broker : brokers_) broker.reported = false;
}

// With no allowed lag, a leader may remove any follower that is behind. It need not, so this covers every longer lag.
void SmallPartition::Settle() {
  now_ += absl::Seconds(1);
  const bool has_leader = partition_.state->leader != kNoBroker;
  for (int b = 0; b < kBrokers; ++b) {
    Broker& broker = brokers_[b];
    if (!broker.runs) continue;
    if (has_leader && IsInSync(b)) broker.outdated = false;
    if (!has_leader) broker.reported = cluster::ReportsItsLog(partition_, Registered().at(BrokerId(b)));
    if (!Leads(b)) continue;
    broker.leadership->OnTime(now_);
    broker.leadership->CheckInvariants(std::ssize(broker.log));
    broker.high_watermark = broker.leadership->high_watermark();
    const Log acknowledged(broker.log.begin(), broker.log.begin() + broker.high_watermark);
    if (IsPrefix(committed_, acknowledged)) committed_ = acknowledged;
    if (!IsPrefix(acknowledged, committed_)) violation_ = "two records are committed at one offset";
  }
}

}  // namespace synod::broker::search
