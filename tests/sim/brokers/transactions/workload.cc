#include "tests/sim/brokers/transactions/workload.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/znodes.h"
#include "broker/slots/slot_lookup.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {
namespace {

// A request between brokers that a fault has swallowed is sent again within this time.
constexpr absl::Duration kFaultsLinger = absl::Milliseconds(3500);

}  // namespace

TransactionWorkload::TransactionWorkload(const Parts& parts)
    : parts_(parts),
      random_(parts.world->random().Fork()),
      truth_(parts.records, parts.counts),
      checker_(parts.world, parts.below, parts.cluster, parts.brokers, &truth_),
      reader_client_(parts.world, parts.network, parts.self, static_cast<int>(parts.brokers->size())),
      reader_(&reader_client_, &truth_),
      last_mode_(random_.OneIn(8) ? Copier::Mode::kAbandon : Copier::Mode::kCommitOnce) {
  for (const Protocol protocol : {Protocol::kOne, Protocol::kOneLate, Protocol::kTwo}) {
    const auto index = static_cast<int32_t>(protocol);
    // The random parts select the slots.
    const auto name = [&] { return absl::StrCat("copy-", index, "-", random_.Below(100)); };
    Application& application = truth_.applications().emplace_back();
    application.id = name();
    application.group = name();
    application.protocol = protocol;
    application.input = {"alpha", index};
    clients_.emplace_back(parts.world, parts.network, parts.self, reader_client_.brokers());
    running_.push_back({&application, &clients_.back()});
  }
}

void TransactionWorkload::Start() {
  parts_.network->late_one_in = random_.OneIn(4) ? 0 : random_.Between(4, 30);
  for (Running& running : running_) {
    if (random_.OneIn(4)) Age(*running.application);
    Launch(&running);
  }
  Tick();
}

void TransactionWorkload::Age(const Application& application) {
  namespace cluster = broker::cluster;
  constexpr int64_t kUnassigned = int64_t{1} << 56;
  broker::transaction::Record record;
  record.history = parts_.below->Get(std::string(cluster::kClusterIdPath)).value_or(cluster::Value()).mzxid;
  record.producer.id =
      (kUnassigned + application.input.partition) * cluster::kGroupSlots + broker::slots::SlotOf(application.id);
  record.producer.epoch = static_cast<int16_t>(INT16_MAX - random_.Between(1, 12));
  record.number = static_cast<int32_t>(INT32_MAX - random_.Below(5));
  record.timeout_ms = 1000;
  record.updated_ms = SimClock(parts_.world, absl::ZeroDuration()).WallMillis();
  auto create = cluster::Write::Create(broker::transaction::TransactionPath(application.id), EncodeRecord(record));
  create.make_parents = true;
  parts_.brokers->front()->session()->store()->Commit({create}, [](const cluster::WriteOutcome&) {});
}

void TransactionWorkload::Launch(Running* running) {
  running->latest =
      &copiers_.emplace_back(running->client, &truth_, running->application, static_cast<int>(copiers_.size()), mode_);
}

void TransactionWorkload::Tick() {
  if (finished_) return;
  checker_.CheckListed();
  mode_ == Copier::Mode::kRandom ? TickUnderFaults() : TickAfterFaults();
  parts_.world->At(absl::Milliseconds(random_.Between(20, 140)), [this] { Tick(); });
}

void TransactionWorkload::TickUnderFaults() {
  // A predecessor that has not stopped becomes a zombie.
  for (Running& running : running_) {
    if (random_.OneIn(running.latest->stopped() ? 6 : 60)) Launch(&running);
  }
  if (random_.OneIn(full_ ? 6 : 100)) SetFull(!full_);
  const broker::TopicPartition& output = kOutputs[random_.Below(kOutputs.size())];
  reader_.Read(output, /*again=*/random_.OneIn(2));
  if (random_.OneIn(2)) reader_.AskPosition(running_[random_.Below(running_.size())].application);
  if (random_.OneIn(8)) reader_.WritePlain(output);
  if (random_.OneIn(4))
    checker_.CheckReplica(*(*parts_.brokers)[random_.Below(parts_.brokers->size())], output, /*quiet=*/false);
}

void TransactionWorkload::SetFull(bool full) {
  if (full == full_ || !parts_.below->SetFull(full ? broker::cluster::kTransactionsPath : "")) return;
  full_ = full;
  truth_.Count("full ensembles", full ? 1 : 0);
}

void TransactionWorkload::Calm() {
  SetFull(false);
  parts_.network->late_one_in = 0;
  healthy_ = parts_.world->now() + kFaultsLinger;
  mode_ = Copier::Mode::kCommitOnce;
  for (Copier& copier : copiers_) copier.SetMode(mode_);
}

void TransactionWorkload::TickAfterFaults() {
  // A broker that was switched off keeps its transactions until its session expires.
  const bool one_is_dead = std::ranges::any_of(*parts_.brokers, [this](const auto& each) {
    return !each->powered() && parts_.below->Get(broker::cluster::BrokerPath(broker::BrokerId(each->id()))).has_value();
  });
  // A single look also takes a write in progress for a disturbance.
  unsettled_ticks_ = !one_is_dead && parts_.cluster->Unsettled().empty() ? 0 : unsettled_ticks_ + 1;
  if (unsettled_ticks_ > 1) healthy_ = parts_.world->now() + kFaultsLinger;
  checker_.CheckDeadlines(healthy_, parts_.sweep_interval);
  const bool done = std::ranges::all_of(running_, [](const Running& each) { return each.latest->done(); });
  // The deadlines of T11 hold in a full ensemble too.
  SetFull(done && mode_ == Copier::Mode::kAbandon);
  const bool next_mode = mode_ != last_mode_ && parts_.world->now() >= healthy_ && done;
  if (next_mode) mode_ = last_mode_;
  for (Running& running : running_) {
    if (next_mode || (running.latest->stopped() && !running.latest->done())) Launch(&running);
  }
  truth_.Count("transactions abandoned in a healthy cluster", next_mode ? running_.size() : 0);
  auto ends = parts_.cluster->Ends();
  for (const broker::TopicPartition& output : kOutputs) {
    if (reader_.reached(output) < ends[output]) reader_.Read(output, /*again=*/false);
  }
}

std::string TransactionWorkload::WhyNotQuiet() {
  for (const Running& running : running_) {
    if (!running.latest->done()) return running.application->id + " does not get through a transaction";
  }
  if (mode_ != last_mode_) return "the cluster does not stay healthy";
  if (std::string why = checker_.Unfinished(); !why.empty()) return why;
  auto ends = parts_.cluster->Ends();
  for (const broker::TopicPartition& output : kOutputs) {
    if (reader_.reached(output) < ends[output]) return "read_committed does not reach the end of " + output.ToString();
  }
  return "";
}

void TransactionWorkload::Finish() {
  finished_ = true;
  SetFull(false);
  for (const broker::TopicPartition& output : kOutputs) {
    for (const broker::BrokerId id : parts_.cluster->states().states().at(output).isr)
      checker_.CheckReplica(*(*parts_.brokers)[static_cast<size_t>(id.value()) - 1], output, /*quiet=*/true);
  }
  uint64_t orphans = 0;
  for (const auto& broker : *parts_.brokers) {
    orphans += broker->SweptTransactions();
    truth_.Count("late messages between brokers", broker->counts().late);
  }
  truth_.Count("transactions aborted by the sweep", orphans);
  if (orphans > 0 && truth_.restores() == 0) truth_.Violated("the sweep aborted a transaction without a restore (T3)");
}

}  // namespace synod::sim
