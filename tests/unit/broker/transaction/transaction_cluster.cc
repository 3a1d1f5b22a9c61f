#include "tests/unit/broker/transaction/transaction_cluster.h"

#include "absl/strings/str_join.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/transaction_marker.h"
#include "broker/slots/slot_lookup.h"

namespace synod::broker::transaction {
namespace {

cluster::Write PutWithParents(std::string path, std::string data) {
  cluster::Write write = cluster::Write::Put(std::move(path), std::move(data));
  write.make_parents = true;
  return write;
}

}  // namespace

// A process: its loop, its syncs and its connections end with it.
struct TransactionCluster::Broker final : Executor, storage::SyncRunner, protocol::PeerClient {
  explicit Broker(TransactionCluster* owner) : all(owner), store(owner->ensemble.NewClient()) {}

  void Post(Task task) override { all->loop.Post(scope.Bind(std::move(task))); }
  void PostAfter(absl::Duration delay, Task task) override { all->loop.PostAfter(delay, scope.Bind(std::move(task))); }
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    PostAfter(absl::Milliseconds(1), [work = std::move(work), done = std::move(done)]() mutable { done(work()); });
  }
  void Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
             absl::AnyInvocable<void(Answer)> done) override {
    Call(leader, request, protocol::kReplicaFetchVersion, timeout, std::move(done));
  }
  void Exchange(BrokerId to, Encode encode, absl::Duration, absl::AnyInvocable<void(const Frame&)> done) override {
    std::string frame;
    encode(1, &frame);
    const auto header = protocol::ParseRequestHeader(std::string_view(frame).substr(protocol::kFrameSizeBytes));
    int8_t kind = -1;
    if (header->api_key == static_cast<int16_t>(protocol::ApiKey::kTransactionSteps))
      kind = protocol::TransactionStepsRequest::Decode(header->body, 0)->steps[0].kind;
    const auto take = scope.Bind([done = std::make_shared<decltype(done)>(std::move(done))](const std::string& answer) {
      (*done)(answer.empty() ? Frame(absl::UnavailableError("closed")) : Frame(answer));
    });
    const auto travel = [all = all](bool held, Task task) {
      held ? all->held_.push_back(std::move(task)) : all->loop.PostAfter(absl::Milliseconds(1), std::move(task));
    };
    travel(all->hold_requests == kind, [all = all, to, frame, kind, take, travel] {
      all->Deliver(to.value(), frame, [all, kind, take, travel](const std::string& answer) {
        travel(all->hold_responses == kind, [deliver = take, answer]() mutable { deliver(answer); });
      });
    });
  }

  TransactionCluster* const all;
  TaskScope scope;
  BrokerOptions options;
  sim::SimDisk disk;
  cluster::ClusterImage image;
  std::unique_ptr<sim::MemoryEnsemble::Client> store;
  std::unique_ptr<node::Node> node;
};

TransactionCluster::TransactionCluster(const BrokerOptions& options) {
  ensemble.Commit({PutWithParents("/cluster/id", cluster::EncodeClusterId("c")), PutWithParents("/brokers/topics", ""),
                   PutWithParents("/config/topics", ""), PutWithParents("/admin/delete_topics", "")});
  observer_->Follow(&image_, [](const cluster::ImageDelta&) {});
  for (int32_t number = 1; number <= 3; ++number) {
    Broker* const b = (brokers_[number] = std::make_unique<Broker>(this)).get();
    b->options = options;
    b->options.id = BrokerId(number);
    b->options.log_dirs = {"/log"};
    b->node =
        std::make_unique<node::Node>(node::Node::Parts{&b->options,
                                                       &clock,
                                                       b,
                                                       b,
                                                       {b},
                                                       {{"/log", &b->disk, b, b, b}},
                                                       nullptr,
                                                       b->store.get(),
                                                       &b->image,
                                                       b,
                                                       static_cast<uint64_t>(number),
                                                       [](const absl::Status& status) { ADD_FAILURE() << status; }});
    EXPECT_TRUE(b->node->Start().ok());
    b->store->Follow(&b->image, [b](const cluster::ImageDelta& delta) { b->node->OnImage(delta); });
    const cluster::BrokerInfo info{.id = b->options.id,
                                   .registration = {0, "disk"},
                                   .endpoints = {{"PLAINTEXT", "h", 1}},
                                   .features = cluster::SupportedFeatures(options.features_held_back)};
    cluster::Write registration = PutWithParents(cluster::BrokerPath(info.id), cluster::EncodeBroker(info, 0));
    registration.ephemeral = true;
    b->store->Commit({registration, PutWithParents(cluster::KnownBrokerPath(info.id),
                                                   cluster::EncodeKnownBroker({"", info.features}))},
                     [b](const cluster::WriteOutcome& outcome) {
                       b->node->OnRegistered({outcome.zxid, "disk"});
                     });
  }
  Run(absl::Seconds(1));
  // The coordinator leads no partition, so that all steps cross the network.
  const int32_t last = OwnerOf(id), first = last % 3 + 1, second = first % 3 + 1;
  const protocol::CreateTopicsRequest create{{{"t", -1, -1, {{0, {first, second, last}}, {1, {second, first, last}}}}}};
  EXPECT_FALSE(Ask(1, create, 7).HasError());
  Run(absl::Seconds(1));
}

TransactionCluster::~TransactionCluster() = default;

void TransactionCluster::Run(absl::Duration duration) {
  bool passed = false;
  loop.PostAfter(duration, [&passed] { passed = true; });
  RunUntil([&passed] { return passed; });
}

void TransactionCluster::RunUntil(const std::function<bool()>& done) {
  loop.RunUntil([&] {
    for (const auto& [number, broker] : brokers_) broker->node->CheckInvariants();
    return done();
  });
}

void TransactionCluster::Kill(int32_t broker) {
  brokers_.erase(broker);
  Run(absl::Seconds(2));
}

void TransactionCluster::Deliver(int32_t broker, const std::string& frame,
                                 const std::function<void(const std::string&)>& done) {
  if (!brokers_.contains(broker)) return done("");
  brokers_[broker]->node->dispatch()->Handle(
      std::string_view(frame).substr(protocol::kFrameSizeBytes),
      {.listener = "PLAINTEXT", .principal = principal, .connection = connection},
      [done](const handlers::Outcome& outcome) {
        done(outcome.kind == handlers::Outcome::Kind::kSend ? outcome.text.substr(protocol::kFrameSizeBytes) : "");
      });
}

void TransactionCluster::Release() {
  EXPECT_FALSE(held_.empty());
  hold_requests = hold_responses = std::nullopt;
  for (Task& task : std::exchange(held_, {})) task();
  Run(absl::Seconds(1));
}

sim::MemoryEnsemble::Client& TransactionCluster::StoreOf(int32_t broker) { return *brokers_.at(broker)->store; }

node::Node& TransactionCluster::NodeOf(int32_t broker) { return *brokers_.at(broker)->node; }

int32_t TransactionCluster::OwnerOf(const std::string& name) {
  return image_.group_slot(slots::SlotOf(name)).broker.value();
}

int32_t TransactionCluster::LeaderOf(int32_t partition) {
  return image_.partition({"t", partition})->state->leader.value();
}

void TransactionCluster::MoveLeader(int32_t partition, int32_t broker) {
  cluster::PartitionState state = *image_.partition({"t", partition})->state;
  EXPECT_TRUE(state.registrations.contains(BrokerId(broker))) << "not in sync";
  std::erase(state.isr, state.leader);
  state.registrations.erase(state.leader);
  state.leader = BrokerId(broker);
  state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
  ensemble.Commit(
      {cluster::Write::Put(cluster::PartitionStatePath({"t", partition}), cluster::EncodePartitionState(state))});
  Run(absl::Seconds(1));
  EXPECT_EQ(LeaderOf(partition), broker);
}

// Swaps two slots, so that the controller finds them balanced.
void TransactionCluster::MoveSlotOf(const std::string& name, bool same) {
  const int32_t slot = slots::SlotOf(name);
  int32_t other = 0;
  while (other == slot || (image_.group_slot(other).broker == image_.group_slot(slot).broker) != same) ++other;
  ensemble.Commit({PutWithParents(cluster::GroupSlotPath(slot), cluster::EncodeGroupSlot(image_.group_slot(other))),
                   PutWithParents(cluster::GroupSlotPath(other), cluster::EncodeGroupSlot(image_.group_slot(slot)))});
  Run(absl::Milliseconds(100));
}

node::TransactionCounts TransactionCluster::Counts() {
  node::TransactionCounts sum;
  for (const auto& [number, broker] : brokers_) {
    const node::TransactionCounts counts = broker->node->GetFigures().transactions;
    for (const auto field :
         {&node::TransactionCounts::ids, &node::TransactionCounts::unfinished, &node::TransactionCounts::timed_out,
          &node::TransactionCounts::evicted, &node::TransactionCounts::orphaned})
      sum.*field += counts.*field;
  }
  return sum;
}

Record TransactionCluster::Stored() { return DecodeRecord(ensemble.Get(TransactionPath(id)).value().data).value(); }

void TransactionCluster::Store(const Record& record) {
  ensemble.Commit({PutWithParents(TransactionPath(id), EncodeRecord(record))});
  MoveSlotOf(id, /*same=*/true);
}

ErrorCode TransactionCluster::Init(Producer* producer, int32_t timeout_ms) {
  const auto response =
      Ask(OwnerOf(id), protocol::InitProducerIdRequest{id, timeout_ms, producer->id, producer->epoch}, 5);
  if (response.error_code == 0) *producer = {response.producer_id, response.producer_epoch};
  return static_cast<ErrorCode>(response.error_code);
}

Producer TransactionCluster::NewProducer(int32_t timeout_ms) {
  Producer producer;
  EXPECT_EQ(Init(&producer, timeout_ms), ErrorCode::kNone);
  return producer;
}

ErrorCode TransactionCluster::Add(Producer producer, int32_t partition) {
  const protocol::AddPartitionsToTxnRequest request{{}, id, producer.id, producer.epoch, {{"t", {partition}}}};
  return static_cast<ErrorCode>(
      Ask(OwnerOf(id), request, 3).results_by_topic.at(0).results_by_partition.at(0).partition_error_code);
}

protocol::ProduceRequest TransactionCluster::Batch(Producer producer, int32_t partition, const std::string& value,
                                                   int32_t sequence) {
  BatchBuilder builder({.attributes = BatchHeader::kTransactional,
                        .producer_id = producer.id,
                        .producer_epoch = producer.epoch,
                        .base_sequence = sequence});
  const std::string_view batch = frames_.emplace_back(builder.Add("key", value, clock.WallMillis()).Build());
  return {id, -1, 10'000, {{"t", {{partition, batch}}}}};
}

ErrorCode TransactionCluster::Produce(Producer producer, int32_t partition, const std::string& value, int32_t sequence,
                                      int16_t version) {
  const auto result = Ask(LeaderOf(partition), Batch(producer, partition, value, sequence), version)
                          .responses.at(0)
                          .partition_responses.at(0);
  EXPECT_EQ(result.error_code != 0, result.base_offset == -1);
  return static_cast<ErrorCode>(result.error_code);
}

protocol::TxnOffsetCommitRequest TransactionCluster::Offset(Producer producer, int64_t offset) const {
  return {.transactional_id = id,
          .group_id = "g",
          .producer_id = producer.id,
          .producer_epoch = producer.epoch,
          .topics = {{"t", {{0, offset}}}}};
}

ErrorCode TransactionCluster::SendOffset(Producer producer, int64_t offset, int16_t version) {
  return static_cast<ErrorCode>(
      Ask(OwnerOf("g"), Offset(producer, offset), version).topics.at(0).partitions.at(0).error_code);
}

ErrorCode TransactionCluster::End(Producer* producer, bool commit, int16_t version) {
  const auto response = Ask(OwnerOf(id), protocol::EndTxnRequest{id, producer->id, producer->epoch, commit}, version);
  if (response.producer_id >= 0) *producer = {response.producer_id, response.producer_epoch};
  return static_cast<ErrorCode>(response.error_code);
}

std::string TransactionCluster::Log(int32_t partition) {
  protocol::FetchRequest request{.isolation_level = 1};
  request.topics = {{.topic = "t", .partitions = {{.partition = partition, .partition_max_bytes = 1 << 20}}}};
  std::string_view rest = Ask(LeaderOf(partition), request, 12).responses.at(0).partitions.at(0).records.value();
  std::vector<std::string> words;
  while (!rest.empty()) {
    const std::string_view batch = rest.substr(0, BatchHeader::Decode(rest).size_bytes());
    rest.remove_prefix(batch.size());
    broker::Record record;
    RecordReader(batch.substr(kBatchHeaderBytes)).Next(&record);
    const std::optional<TransactionMarker> marker = DecodeMarker(batch);
    words.emplace_back(!marker ? *record.value : marker->commit ? "+" : "-");
  }
  return absl::StrJoin(words, " ");
}

std::string TransactionCluster::StableOffset() {
  protocol::OffsetFetchRequest request{.group_id = "g", .require_stable = true};
  request.topics.emplace().push_back({"t", {0}});
  const auto found = Ask(OwnerOf("g"), request, 7).topics.at(0).partitions.at(0);
  return found.error_code == 0 ? std::to_string(found.committed_offset)
                               : std::string(ErrorCodeName(static_cast<ErrorCode>(found.error_code)));
}

}  // namespace synod::broker::transaction
