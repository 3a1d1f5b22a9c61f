#include "tests/support/replica_cluster.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/controller/election.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"
#include "tests/support/tombstone.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kHop = absl::Milliseconds(1);

}  // namespace

void SlowSyncs::Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) {
  Task sync = [work = std::move(work), done = std::move(done)]() mutable { done(work()); };
  if (held_) return waiting_.push_back(std::move(sync));
  loop_->PostAfter(absl::Milliseconds(2), std::move(sync));
}

void SlowSyncs::Release() {
  held_ = false;
  for (Task& sync : std::exchange(waiting_, {})) loop_->Post(std::move(sync));
}

// ---- between brokers ----

struct ReplicaCluster::Call {
  BrokerId leader;
  Executor* loop = nullptr;  // of who asks, while it lives
  std::weak_ptr<bool> life;
  absl::AnyInvocable<void(protocol::PeerClient::Answer)> done;

  bool open() const { return !life.expired() && done != nullptr; }
  void Fail(absl::Status status) {
    if (!open()) return;
    loop->Post(
        [done = std::exchange(done, nullptr), status = std::move(status)]() mutable { done(std::move(status)); });
  }
};

void ReplicaCluster::Process::Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
                                    absl::AnyInvocable<void(Answer)> done) {
  auto call = std::make_shared<ReplicaCluster::Call>();
  call->leader = leader;
  call->loop = &loop;
  call->life = loop.life();
  call->done = std::move(done);
  cluster->calls_.push_back(call);
  std::string bytes;
  request.Encode(protocol::kReplicaFetchVersion, &bytes);
  loop.PostAfter(timeout, [call] { call->Fail(absl::DeadlineExceededError("silence")); });
  if (options->id == cluster->cannot_fetch) return;
  loop.PostAfter(kHop, [cluster = cluster, call, bytes] {
    auto target = cluster->processes_.find(call->leader);
    if (target == cluster->processes_.end()) return call->Fail(absl::UnavailableError("refused"));
    const auto decoded = protocol::FetchRequest::Decode(bytes, protocol::kReplicaFetchVersion);
    ASSERT_TRUE(decoded.ok());
    target->second->fetch->Handle(
        {.version = protocol::kReplicaFetchVersion}, *decoded, [call](const protocol::FetchResponse& response) {
          if (!call->open()) return;
          std::string answer;
          response.Encode(protocol::kReplicaFetchVersion, &answer);
          call->loop->PostAfter(kHop, [call, answer = OwnedBytes(answer).Keep()] {
            if (!call->open()) return;
            const auto got = protocol::FetchResponse::Decode(answer.bytes, protocol::kReplicaFetchVersion);
            ASSERT_TRUE(got.ok());
            ReceiveBuffer buffer(answer);
            std::exchange(call->done, nullptr)(protocol::Fetched(&*got, &buffer));
          });
        });
  });
}

void ReplicaCluster::Process::Exchange(BrokerId broker, Encode encode, absl::Duration,
                                       absl::AnyInvocable<void(const Frame&)> done) {
  std::string frame;
  encode(0, &frame);
  const auto header = protocol::ParseRequestHeader(std::string_view(frame).substr(protocol::kFrameSizeBytes));
  ASSERT_TRUE(header.has_value());
  if (header->api_key != static_cast<int16_t>(protocol::ApiKey::kReadRange)) return;
  const auto request = protocol::ReadRangeRequest::Decode(header->body, 0);
  ASSERT_TRUE(request.ok());
  loop.PostAfter(kHop, [this, broker, request = *request, done = std::move(done)]() mutable {
    if (!cluster->up(broker.value())) return done(absl::UnavailableError("refused"));
    auto respond = [this, life = loop.life(),
                    done = std::move(done)](const protocol::ReadRangeResponse& response) mutable {
      if (life.expired()) return;
      std::string answer;
      protocol::AppendResponse(response, 0, 0, &answer);
      cluster->repair_bytes += answer.size();
      loop.PostAfter(kHop, [answer, done = std::move(done)]() mutable {
        done(std::string_view(answer).substr(protocol::kFrameSizeBytes));
      });
    };
    cluster->at(broker.value()).ranges->Handle({}, request, std::move(respond));
  });
}

// ---- brokers ----

ReplicaCluster::ReplicaCluster(uint64_t seed, int32_t brokers, BrokerOptions common)
    : ensemble(&loop, &clock, seed), options(std::move(common)), random_(seed) {
  if (options.log_dirs.empty()) options.log_dirs = {"/data"};
  controller_ = ensemble.NewClient();
  controller_->Follow(&truth_, [this](const cluster::ImageDelta& delta) {
    unassigned_.insert(delta.unassigned.begin(), delta.unassigned.end());
    Control();
  });
  for (int32_t id = 1; id <= brokers; ++id) Start(id);
  Run(absl::Milliseconds(20));
}

ReplicaCluster::~ReplicaCluster() {
  for (auto& [id, process] : processes_) process->replicas.reset();
}

ReplicaCluster::Process::Process(ReplicaCluster* cluster, BrokerId id)
    : cluster(cluster), loop(&cluster->loop), syncs(&loop), store(cluster->ensemble.NewClient()) {
  auto* own = new BrokerOptions(cluster->options);
  own->id = id;
  own->rack = absl::StrCat("rack", id.value());
  options.reset(own);
  config = std::make_unique<cluster::TopicConfig>(options.get(), &image);
  std::vector<log::Volume> volumes;
  for (size_t i = 0; i < options->log_dirs.size(); ++i)
    volumes.push_back(
        {options->log_dirs[i], &cluster->disk(id.value(), i), i == 0 ? &syncs : &second_syncs, &loop, &loop});
  for (log::Volume& volume : volumes) {
    volume.wal = {.max_bytes = 16 << 10, .file_bytes = 4 << 10};
    if (cluster->keeps_disk_counters) volume.id = [path = volume.path] { return path.substr(1); };
  }
  replicas = std::make_unique<Replicas>(
      Replicas::Parts{.options = options.get(),
                      .clock = &cluster->clock,
                      .loop = &loop,
                      .volumes = volumes,
                      .store = store.get(),
                      .image = &image,
                      .fetches = this,
                      .on_fatal = [cluster](const absl::Status& status) { cluster->on_fatal(status); },
                      .on_disk_report =
                          [this](const cluster::DiskReport& report) {
                            info.disks = report;
                            PublishDisks();
                          }});
  const handlers::DataParts parts{.options = options.get(),
                                  .image = &image,
                                  .config = config.get(),
                                  .store = store.get(),
                                  .replicas = replicas.get(),
                                  .loop = &loop,
                                  .disk_reads = &loop,
                                  .random = &random,
                                  .clock = &cluster->clock,
                                  .validation = std::vector<Executor*>(cluster->validation_threads, &validation)};
  produce = std::make_unique<handlers::Produce>(parts, cluster->queue_limits);
  fetch = std::make_unique<handlers::Fetch>(parts);
  offsets = std::make_unique<handlers::LogOffsets>(parts);
  ranges = std::make_unique<handlers::ReadRange>(parts);
}

void ReplicaCluster::Process::PublishDisks() {
  if (registration.czxid == 0 || !cluster::IsInForce(image, cluster::kLogDirsFeature)) return;
  cluster->ensemble.Commit({cluster::Write::Set(cluster::BrokerPath(info.id), cluster::EncodeBroker(info, 0), -1)});
}

void ReplicaCluster::Start(int32_t number) {
  const BrokerId id(number);
  auto& process = processes_[id];
  ASSERT_EQ(process, nullptr);
  process = std::make_unique<Process>(this, id);
  ASSERT_TRUE(process->replicas->Start().ok());
  Process* const broker = process.get();
  broker->store->Follow(&broker->image,
                        [broker](const cluster::ImageDelta& delta) { broker->replicas->OnImage(delta); });
  cluster::BrokerInfo info{
      .id = id, .registration = {0, absl::StrCat("disk", number)}, .endpoints = {{"PLAINTEXT", "h", 1}}};
  info.rack = broker->options->rack;
  info.features = cluster::SupportedFeatures(options.features_held_back);
  info.disks = broker->replicas->offline().Report();
  broker->info = info;
  cluster::Write write = cluster::Write::Put(cluster::BrokerPath(id), cluster::EncodeBroker(info, 0));
  write.ephemeral = true;
  write.make_parents = true;
  broker->store->Commit({cluster::Write::DeleteTree(cluster::BrokerPath(id)), std::move(write)},
                        [this, broker, info](const cluster::WriteOutcome& outcome) {
                          ASSERT_EQ(outcome.result, cluster::WriteResult::kDone) << outcome.message;
                          broker->registration = info.registration;
                          broker->registration.czxid = ensemble.Get(cluster::BrokerPath(info.id))->czxid;
                          broker->replicas->OnRegistered(broker->registration);
                          if (broker->info != info) broker->PublishDisks();
                        });
}

void ReplicaCluster::Crash(int32_t number, sim::CrashKind kind) {
  const BrokerId id(number);
  // What it was asked gets no answer; who is connected to it notices.
  for (const auto& weak : calls_) {
    if (auto call = weak.lock(); call != nullptr && call->leader == id) call->Fail(absl::UnavailableError("reset"));
  }
  std::erase_if(calls_, [](const auto& weak) { return weak.expired(); });
  processes_.erase(id);
  for (sim::SimDisk& each : disks_[id]) each.Crash(&random_, kind);
}

// ---- the controller, by the rules of the brief ----

void ReplicaCluster::ReplaceLeaderUnseen(int32_t successor) {
  SetControllerAway(true);
  cluster::PartitionState state = *State();
  at(state.leader.value()).store->HoldImage(true);
  state.leader = BrokerId(successor);
  state.leader_epoch = state.leader_epoch + 1;
  ensemble.Commit({cluster::Write::Put(cluster::PartitionStatePath({"t", 0}), cluster::EncodePartitionState(state))});
}

void ReplicaCluster::SetControllerAway(bool away) {
  controller_away_ = away;
  Control();
}

void ReplicaCluster::UseRealElections(bool unclean) {
  real_elections_ = true;
  unclean_ = unclean;
  Control();
}

void ReplicaCluster::SetFeatures(const cluster::Features& features) {
  cluster::Write write = cluster::Write::Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(features));
  write.make_parents = true;
  ASSERT_EQ(ensemble.Commit({write}).result, cluster::WriteResult::kDone);
}

void ReplicaCluster::Control() {
  if (controller_away_) return;
  for (const auto& [name, topic] : truth_.topics()) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) Elect({name, static_cast<int32_t>(i)}, topic.partitions[i]);
  }
}

void ReplicaCluster::Elect(const TopicPartition& name, const cluster::PartitionInfo& info) {
  const std::string path = cluster::PartitionStatePath(name);
  const auto write = [&](cluster::PartitionState state) {
    cluster::Write change = info.state.has_value()
                                ? cluster::Write::Set(path, cluster::EncodePartitionState(state), info.state->version)
                                : cluster::Write::Create(path, cluster::EncodePartitionState(state));
    change.make_parents = !info.state.has_value();
    ensemble.Commit({std::move(change)});  // a conflict: the image will tell
  };
  const auto alive = [&](BrokerId id) { return truth_.broker(id) != nullptr; };
  cluster::PartitionState next;
  if (real_elections_ && info.state.has_value()) {
    const controller::ElectionRules rules{.unclean = unclean_, .new_epoch = unassigned_.erase(name) > 0};
    if (const auto state = controller::NextState(info, truth_.brokers(), rules)) write(*state);
    return;
  }
  if (!info.state.has_value()) {
    for (BrokerId id : info.replicas) {
      if (!alive(id)) continue;
      next.isr.push_back(id);
      next.registrations[id] = truth_.broker(id)->registration;
    }
    if (next.isr.empty()) return;
    if (cluster::IsInForce(truth_, cluster::kAgreedStartFeature)) next.start = AgreedStart();
    next.leader = next.isr.front();
    next.leader_epoch = LeaderEpoch(std::max(truth_.epoch_floor().value(), 0));
    return write(next);
  }
  const cluster::PartitionState& state = *info.state;
  const auto unchanged = [&](BrokerId id) {
    return alive(id) && state.registrations.contains(id) &&
           truth_.broker(id)->registration == state.registrations.at(id);
  };
  next = state;
  next.isr.clear();
  next.registrations.clear();
  next.leader_epoch = state.leader_epoch + 1;
  if (state.leader == kNoBroker || !unchanged(state.leader)) {
    next.leader = kNoBroker;
    for (BrokerId id : info.replicas) {
      const bool eligible = alive(id) && Contains(state.isr, id) &&
                            truth_.broker(id)->registration.log_dir_id == state.registrations.at(id).log_dir_id;
      if (eligible && next.leader == kNoBroker) next.leader = id;
    }
    if (next.leader == kNoBroker) {
      if (state.leader == kNoBroker) return;
      next.isr = state.isr;
      next.registrations = state.registrations;
      return write(next);
    }
  }
  for (BrokerId id : info.replicas) {
    if (id != next.leader && (!Contains(state.isr, id) || !unchanged(id))) continue;
    next.isr.push_back(id);
    next.registrations[id] = truth_.broker(id)->registration;
  }
  if (next.leader != state.leader || next.isr.size() != state.isr.size() || !unchanged(next.leader)) write(next);
}

// ---- topics and clients ----

void ReplicaCluster::CreateTopic(const std::string& name, const std::vector<int32_t>& replicas, int32_t partitions) {
  cluster::TopicInfo topic;
  for (uint8_t& byte : topic.id.bytes) byte = static_cast<uint8_t>(random_.Next());
  topic.partitions.resize(static_cast<size_t>(partitions));
  for (auto& partition : topic.partitions) {
    for (int32_t id : replicas) partition.replicas.emplace_back(id);
  }
  cluster::Write write = cluster::Write::Create(cluster::TopicPath(name), cluster::EncodeTopic(topic));
  write.make_parents = true;
  cluster::Write config = cluster::Write::Create(cluster::TopicConfigPath(name), cluster::EncodeConfig({}));
  config.make_parents = true;
  ensemble.Commit({std::move(config)});  // a conflict: the test gave it settings
  ASSERT_EQ(ensemble.Commit({std::move(write)}).result, cluster::WriteResult::kDone);
}

void ReplicaCluster::DeleteTopic(const std::string& name) {
  const LeaderEpoch floor = State(name)->leader_epoch + 1;
  cluster::Write write =
      cluster::Write::Put(std::string(cluster::kEpochFloorPath), cluster::EncodeNumber(floor.value()));
  write.make_parents = true;
  ASSERT_EQ(ensemble
                .Commit({sim::PutTombstone(truth_.topic(name)->id),
                         cluster::Write::DeleteTree(cluster::TopicPath(name)), std::move(write)})
                .result,
            cluster::WriteResult::kDone);
}

std::optional<cluster::PartitionState> ReplicaCluster::State(const std::string& topic, int32_t partition) const {
  const auto value = ensemble.Get(cluster::PartitionStatePath({topic, partition}));
  if (!value.has_value()) return std::nullopt;
  return *cluster::DecodePartitionState(value->data, value->version);
}

std::shared_ptr<ReplicaCluster::Sent> ReplicaCluster::Send(const std::string& value, int16_t acks, int32_t broker,
                                                           const std::string& topic) {
  return SendKeyed("k", value, acks, broker, topic);
}

std::shared_ptr<ReplicaCluster::Sent> ReplicaCluster::SendKeyed(const std::string& key,
                                                                std::optional<std::string_view> value, int16_t acks,
                                                                int32_t broker, const std::string& topic) {
  auto sent = std::make_shared<Sent>();
  sent->value = value.value_or("");
  const std::optional<cluster::PartitionState> state = State(topic);
  const BrokerId target = broker >= 0 ? BrokerId(broker) : state.has_value() ? state->leader : kNoBroker;
  auto process = processes_.find(target);
  if (process == processes_.end()) return sent;
  const OwnedBytes batch = OwnedBytes(BatchBuilder().Add(key, value, clock.WallMillis()).Build()).Keep();
  ReceiveBuffer buffer(batch);
  protocol::ProduceRequest request;
  request.acks = acks;
  request.timeout_ms = 30000;
  auto& data = request.topic_data.emplace_back();
  data.name = topic;
  data.partition_data.emplace_back().records = batch.bytes;
  process->second->produce->Handle({.version = 9, .buffer = &buffer}, request,
                                   [sent](const protocol::ProduceResponse& response) {
                                     const auto& entry = response.responses.at(0).partition_responses.at(0);
                                     sent->answered = true;
                                     sent->error = static_cast<ErrorCode>(entry.error_code);
                                     sent->offset = entry.base_offset;
                                   });
  return sent;
}

Partition* ReplicaCluster::Replica(int32_t id, const std::string& topic, int32_t partition) {
  return up(id) ? at(id).replicas->Find(topic, partition) : nullptr;
}

std::map<int64_t, std::string> ReplicaCluster::Log(int32_t id, const std::string& topic, int32_t partition) {
  std::map<int64_t, std::string> values;
  Partition* const replica = Replica(id, topic, partition);
  if (replica == nullptr) return values;
  std::string bytes;
  const auto read = replica->log()->Read(replica->log()->start_offset(), INT64_MAX, SIZE_MAX / 2, false, &bytes);
  EXPECT_TRUE(read.ok()) << read.status();
  for (std::string_view rest = bytes; !rest.empty();) {
    const BatchHeader header = BatchHeader::Decode(rest);
    std::string buffer;
    std::string_view unpacked;
    EXPECT_TRUE(log::UnpackRecords(rest.substr(0, header.size_bytes()), &buffer, &unpacked).ok());
    RecordReader records(unpacked);
    for (Record record; records.Next(&record);) {
      values[header.base_offset + record.offset_delta] =
          record.value ? std::string(*record.value) : "deleted " + std::string(*record.key);
    }
    rest.remove_prefix(header.size_bytes());
  }
  return values;
}

void ReplicaCluster::Run(absl::Duration time) {
  bool over = false;
  loop.PostAfter(time, [&over] { over = true; });
  ASSERT_TRUE(RunUntil([&over] { return over; }, absl::InfiniteDuration()));
}

void ReplicaCluster::CheckInvariants() const {
  if (!checks_invariants) return;
  for (const auto& [id, process] : processes_)
    process->replicas->ForEach([](const Partition* partition) { partition->CheckInvariants(); });
}

}  // namespace synod::broker::replication
