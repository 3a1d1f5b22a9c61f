#include "tests/sim/brokers/sim_broker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/log/log_state.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/absl_view.h"
#include "tests/sim/brokers/reader.h"

namespace synod::sim {

using broker::BrokerId;
using broker::TopicPartition;
using broker::cluster::ImageDelta;
using broker::coordination::Registrar;
using broker::replication::Partition;

namespace {

constexpr char kLogDir[] = "/logs";

}  // namespace

// A sync takes a while, and covers what was written when it began; the crash may come before, between or after.
class SimBroker::Syncs final : public storage::SyncRunner {
 public:
  Syncs(Executor* loop, Random random, const int* slow) : loop_(loop), random_(random), slow_(slow) {}
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    const absl::Duration before = Delay(), after = Delay();
    loop_->PostAfter(before, [this, after, work = std::move(work), done = std::move(done)]() mutable {
      loop_->PostAfter(after, [status = work(), done = std::move(done)]() mutable { done(status); });
    });
  }

 private:
  absl::Duration Delay() {
    absl::Duration delay = absl::Microseconds(random_.Between(50, 1500)) * *slow_;
    return random_.OneIn(300) ? delay * 100 : delay;
  }
  Executor* const loop_;
  Random random_;
  const int* const slow_;
};

// As peers::PeerFetches does it: a connection for each request that is under way.
class SimBroker::Fetches final : public broker::replication::FetchSource {
 public:
  Fetches(BrokerNetwork* network, SimBroker* self, Executor* loop) : self_(self), calls_(network, self->id_, loop) {}
  void Fetch(BrokerId leader, const broker::protocol::FetchRequest& request, absl::Duration timeout,
             absl::AnyInvocable<void(Answer)> done) override {
    calls_.Call(leader.value(), calls_.IdleLane(leader.value(), 0), request, broker::replication::kReplicaFetchVersion,
                timeout, [this, done = std::move(done)](Answer answer) mutable {
                  if (answer.ok()) Count(**answer);
                  done(std::move(answer));
                });
  }
  void Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                absl::AnyInvocable<void(const Frame&)> done) override {
    const int32_t id = calls_.NextId();
    std::string frame;
    encode(id, &frame);
    // As if the sender had given up on a first connection, whose bytes still arrive, even after the sender's end.
    if (const auto delay = Lateness(4000)) {
      self_->world_->At(*delay, [self = self_, broker, id, frame, timeout] {
        if (self->network_->late_one_in != 0)
          self->stray_calls_.Exchange(broker.value(), id, frame, timeout, [](const Frame&) {});
      });
    }
    calls_.Exchange(
        broker.value(), id, std::move(frame), timeout, [this, done = std::move(done)](const Frame& answer) mutable {
          const auto delay = answer.ok() ? Lateness(1000) : std::nullopt;
          if (!delay) return done(answer);
          self_->process_->loop->PostAfter(*delay, [bytes = std::string(*answer), done = std::move(done)]() mutable {
            done(std::string_view(bytes));
          });
        });
  }

 private:
  std::optional<absl::Duration> Lateness(uint64_t most_ms) {
    Random& random = self_->random_;
    if (self_->network_->late_one_in == 0 || !random.OneIn(self_->network_->late_one_in)) return std::nullopt;
    ++self_->counts_.late;
    return absl::Milliseconds(random.Below(random.OneIn(4) ? most_ms : 100));
  }
  void Count(const broker::protocol::FetchResponse& answer) {
    for (const auto& topic : answer.responses) {
      for (const auto& partition : topic.partitions) {
        self_->counts_.diverged += partition.diverging_epoch.has_value() ? 1 : 0;
        const Partition* const replica = self_->node()->replicas()->Find(topic.topic_id, partition.partition_index);
        if (replica != nullptr && replica->log()->end_offset() < partition.purged_offset) ++self_->counts_.below_purged;
      }
    }
  }
  SimBroker* const self_;
  Calls calls_;
};

SimBroker::SimBroker(World* world, BrokerNetwork* network, EnsembleBelow* below, int id, broker::BrokerOptions common)
    : world_(world),
      network_(network),
      below_(below),
      id_(id),
      options_(std::move(common)),
      random_(world->random().Fork()),
      log_dir_id_(absl::StrCat("disk-", id, "-0")) {
  options_.id = BrokerId(id);
  options_.log_dir = kLogDir;
  if (options_.rack_aware_fetch) options_.rack = RackOf(id);
}

SimBroker::~SimBroker() {
  if (up()) Crash(CrashKind::kKeepAll);
}

// ---- life ----

void SimBroker::Start() {
  if (!up() && !fatal_.has_value()) Build();
}

void SimBroker::Build() {
  leaving_ = left_ = vanished_ = false;
  process_ = std::make_unique<Process>();
  Process& process = *process_;
  process.loop = std::make_unique<SimExecutor>(world_, &pace_);
  process.worker = std::make_unique<SimWorker>(world_, &pace_, random_.Fork());
  process.disk_reads = std::make_unique<SimExecutor>(world_, &pace_);
  process.validation = std::make_unique<SimExecutor>(world_, &pace_);
  process.clock = std::make_unique<SimClock>(world_, absl::Seconds(100 * id_));
  process.syncs = std::make_unique<Syncs>(process.loop.get(), random_.Fork(), &slow_);
  process.session = below_->Connect(process.loop.get());
  process.session->OnChange([this](SessionChange change) { OnSession(change); });
  process.fetches = std::make_unique<Fetches>(network_, this, process.loop.get());
  broker::node::Node::Parts parts;
  parts.options = &options_;
  parts.clock = process.clock.get();
  parts.loop = process.loop.get();
  parts.worker = process.worker.get();
  parts.disk_reads = process.disk_reads.get();
  parts.validation = process.validation.get();
  parts.files = disk_.get();
  parts.sync_runner = process.syncs.get();
  parts.store = process.session->store();
  parts.image = &process.image;
  parts.fetches = process.fetches.get();
  parts.seed = random_.Next();
  parts.on_fatal = [this](const absl::Status& why) { Fail(why); };
  process.node = std::make_unique<broker::node::Node>(std::move(parts));
  if (absl::Status status = process.node->Start(); !status.ok()) return Fail(status);
  process.session->Follow(&process.image, [this](const ImageDelta& delta) { OnImage(delta); });
}

// It answers clients and registers once it knows the cluster.
void SimBroker::OnImage(const ImageDelta& delta) {
  const bool first = process_->registrar == nullptr;
  RememberQuarantined();  // a log that returns is opened again, and counts as synced only up to its checkpoint
  process_->node->OnImage(delta);
  if (first) return Register();
  process_->registrar->OnImage(process_->image);
}

void SimBroker::Register() {
  network_->Listen(id_, [this](const std::shared_ptr<Wire>& wire) { Accept(wire); });
  broker::coordination::RegistrarOptions options;
  options.broker.id = BrokerId(id_);
  options.broker.rack = options_.rack;
  options.broker.registration.log_dir_id = log_dir_id_;
  options.broker.endpoints = {{"PLAINTEXT", absl::StrCat("b", id_), 9092}};
  options.broker.features = broker::cluster::SupportedFeatures(options_.features_held_back);
  broker::coordination::RegistrarCallbacks callbacks;
  callbacks.registered = [this](const broker::Registration& registration) {
    process_->node->OnRegistered(registration);
    SessionHolds();
  };
  callbacks.id_taken = [this](const std::string& message) { Fail(absl::FailedPreconditionError(message)); };
  process_->registrar = std::make_unique<Registrar>(std::move(options), process_->session->store(),
                                                    process_->clock.get(), process_->loop.get(), std::move(callbacks));
  process_->registrar->Start();
}

// As server/server.cc has it.
void SimBroker::OnSession(SessionChange change) {
  if (leaving_) return;
  if (change != SessionChange::kHeld && !std::exchange(process_->session_lost, true)) process_->node->OnSessionLost();
  if (process_->registrar == nullptr) return;
  if (change == SessionChange::kNew) process_->registrar->OnSessionEnded();
  if (change == SessionChange::kHeld && process_->registrar->registration()) SessionHolds();
}

void SimBroker::SessionHolds() {
  if (std::exchange(process_->session_lost, false)) process_->node->OnSessionBack();
}

void SimBroker::Accept(const std::shared_ptr<Wire>& wire) {
  Process* const process = process_.get();
  const uint64_t number = ++process->accepted;
  auto served = std::make_unique<Served>(process->loop.get(), process->node->dispatch(), wire);
  Wire::End end{id_, process->loop.get(),
                [served = served.get()](const std::string& bytes) { served->Received(bytes); },
                [process, number] { process->served.erase(number); }};
  process->served[number] = std::move(served);
  wire->Attach(std::move(end));
}

void SimBroker::Leave() {
  if (!up() || leaving_ || process_->registrar == nullptr || !process_->registrar->registration()) return;
  leaving_ = true;
  process_->registrar->Leave();
  process_->node->WhenReleased(absl::Seconds(4), [this] {
    network_->End(id_, /*silently=*/false);
    process_->served.clear();
    process_->node->CloseCleanly([this](const absl::Status& status) {
      // After a shortage the next start recovers the logs.
      if (!status.ok() && !broker::log::IsShortage(status)) return Fail(status);
      RememberHeld();
      left_ = true;
    });
  });
}

void SimBroker::Crash(CrashKind kind) {
  if (!up()) return;
  if (!left_) RememberHeld();
  network_->End(id_, /*silently=*/kind != CrashKind::kKeepAll && random_.OneIn(2));
  const auto& counts = process_->node->replicas()->counts();
  counts_.shrinks += counts.in_sync_shrinks;
  counts_.expands += counts.in_sync_expands;
  swept_ = SweptTransactions();
  // What it was to answer nobody hears.
  process_->served.clear();
  process_->registrar.reset();
  process_.reset();
  disk_->Crash(&random_, kind);
  vanished_ = left_ = leaving_ = false;
  pace_.paused = false;
}

void SimBroker::SetPaused(bool paused) {
  if (!up() || std::exchange(pace_.paused, paused) == paused) return;
  process_->session->SetPaused(paused);
}

void SimBroker::Fail(const absl::Status& why) {
  if (absl::StrContains(why.message(), "the process is gone")) {
    vanished_ = true;
  } else if (!fatal_.has_value()) {
    fatal_ = absl::StrCat("broker ", id_, ": ", why.ToString());
  }
}

std::optional<broker::Registration> SimBroker::registration() const {
  return up() && process_->registrar != nullptr ? process_->registrar->registration() : std::nullopt;
}

uint64_t SimBroker::SweptTransactions() const {
  return swept_ + (up() ? process_->node->GetFigures().transactions.orphaned : 0);
}

// ---- what it holds ----

void SimBroker::RememberHeld() {
  std::map<Replica, int64_t> held = held_;
  process_->node->replicas()->ForEach([&](Partition* partition) {
    held[{partition->topic_id(), partition->name().partition}] = HeldBy(*partition);
  });
  held_ = std::move(held);
  RememberQuarantined();
}

void SimBroker::RememberQuarantined() {
  for (const auto& [key, log] : process_->node->replicas()->quarantined()) {
    if (log.end_offset >= 0) held_[{key.first, key.second.partition}] = log.end_offset;
  }
}

// A broker that started again does not know what its last life had synced, and says so only once it has synced anew.
int64_t SimBroker::HeldBy(const Partition& partition) const {
  const auto before = held_.find({partition.topic_id(), partition.name().partition});
  int64_t end = partition.log()->synced_offset();
  if (before != held_.end()) end = std::max(end, std::min(before->second, partition.log()->end_offset()));
  return end;
}

int64_t SimBroker::HeldEnd(const broker::TopicId& topic, int32_t index) const {
  const Partition* const partition = up() && !left_ ? process_->node->replicas()->Find(topic, index) : nullptr;
  if (partition != nullptr) return HeldBy(*partition);
  if (up()) {
    for (const auto& [key, log] : process_->node->replicas()->quarantined()) {
      if (key.first == topic && key.second.partition == index && log.end_offset >= 0) return log.end_offset;
    }
  }
  const auto found = held_.find({topic, index});
  return found == held_.end() ? -1 : found->second;
}

std::optional<std::string> SimBroker::Bytes(const TopicPartition& name, int64_t end) const {
  const Partition* const partition = process_->node->replicas()->Find(name.topic, name.partition);
  if (partition == nullptr) return std::nullopt;
  std::string bytes;
  // A read ends before damage; only one that begins there tells.
  for (int64_t next = partition->log()->start_offset(); next < end;) {
    size_t at = bytes.size();
    auto read = partition->log()->Read(next, end, SIZE_MAX / 2, false, &bytes);
    while (absl::IsUnavailable(read.status())) {
      partition->log()->LoadMissing(0)();
      read = partition->log()->Read(next, end, SIZE_MAX / 2, false, &bytes);
    }
    if (!read.ok() || *read == 0) return std::nullopt;
    while (at < bytes.size()) {
      const auto batch = broker::BatchHeader::Decode(std::string_view(bytes).substr(at));
      at += batch.size_bytes();
      next = batch.next_offset();
    }
  }
  return bytes;
}

void SimBroker::Wipe() {
  disk_ = std::make_unique<SimDisk>();
  held_.clear();
  log_dir_id_ = absl::StrCat("disk-", id_, "-", ++disks_);
}

bool SimBroker::LoseDirectory(const TopicPartition& partition) {
  const std::string directory = absl::StrCat(kLogDir, "/", partition.ToString());
  const broker::TopicId topic = broker::log::ReadTopicId(disk_.get(), directory);
  if (topic.empty() || !disk_->Rename(directory, absl::StrCat("/removed-", ++disks_)).ok()) return false;
  held_.erase({topic, partition.partition});
  return true;
}

bool SimBroker::Damage(const TopicPartition& partition) {
  const std::string directory = absl::StrCat(kLogDir, "/", partition.ToString(), "/");
  const std::string checkpoint = absl::StrCat(directory, Sv(broker::log::kCheckpointName));
  if (!disk_->Exists(checkpoint)) return false;
  auto known = broker::log::LogState::Decode(disk_->Contents(checkpoint));
  if (!known.ok()) return false;
  std::erase_if(known->segments, [&](const broker::log::Segment& segment) {
    return segment.bytes == 0 || !disk_->Exists(directory + segment.LogName());
  });
  if (known->segments.empty()) return false;
  const broker::log::Segment& segment = known->segments[random_.Below(known->segments.size())];
  disk_->FlipBit(directory + segment.LogName(), random_.Below(segment.bytes), static_cast<int>(random_.Below(8)));
  return true;
}

}  // namespace synod::sim
