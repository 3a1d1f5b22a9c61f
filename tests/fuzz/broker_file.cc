// What a broker reads besides batches: the small files of its log directories, and the znodes of the cluster, which
// Kafka's tools and people write too. The first byte of the input says which.
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/group/consumer/records.h"
#include "broker/group/pending_offsets.h"
#include "broker/group/znodes.h"
#include "broker/log/log_state.h"
#include "broker/replication/high_watermarks.h"
#include "broker/server/directory_set.h"
#include "broker/transaction/record.h"
#include "coordinator/base/crc32c.h"
#include "tests/fuzz/again.h"
#include "tests/fuzz/one_of.h"
#include "tests/fuzz/targets.h"
#include "tests/support/sim_file.h"

namespace synod::fuzz {
namespace {

using broker::BrokerId;
namespace cluster = broker::cluster;
namespace group = broker::group;
namespace log = broker::log;

// ---- files. Those that end in a checksum come without it: no fuzzer finds one. ----

constexpr uint64_t kSegmentBytes = 1 << 20;

void CheckIndex(std::string_view bytes) {
  CheckCodec(
      Sealed(bytes), [](std::string_view file) { return log::SegmentIndex::Decode(file, kSegmentBytes); },
      [](const log::SegmentIndex& index) { return index.Encode(kSegmentBytes); });
}

void CheckCheckpoint(std::string_view bytes) {
  CheckCodec(Sealed(bytes), log::LogState::Decode, [](const log::LogState& state) { return state.Encode(); });
}

void CheckHighWatermarks(std::string_view bytes) {
  sim::SimDisk disk;
  SYNOD_CHECK(disk.CreateDirectories("/logs").ok());
  disk.Put("/logs/high-watermarks", absl::StrCat(std::string(bytes), absl::Hex(Crc32c(bytes), absl::kZeroPad8)));
  const broker::replication::HighWatermarks marks = broker::replication::ReadHighWatermarks(&disk, "/logs");
  SYNOD_CHECK(broker::replication::WriteHighWatermarks(&disk, "/logs", marks).ok());
  SYNOD_CHECK(broker::replication::ReadHighWatermarks(&disk, "/logs") == marks);
}

void CheckLogDirectory(std::string_view bytes) {
  sim::SimDisk disk;
  SYNOD_CHECK(disk.CreateDirectories("/logs").ok());
  disk.Put("/logs/meta.properties", std::string(bytes));
  const auto set = broker::server::DirectorySet::Open(
      {{{"/logs", &disk}, {"/more", &disk}}, broker::kNoBroker, {}, [] { return "fresh"; }});
  SYNOD_CHECK(set.ok() || absl::IsDataLoss(set.status()) || absl::IsFailedPrecondition(set.status()))
      << set.status().ToString();
  if (set.ok()) SYNOD_CHECK(!(*set)->Verify(1).ok());
}

constexpr std::array<Check, 4> kFiles = {CheckIndex, CheckCheckpoint, CheckHighWatermarks, CheckLogDirectory};

// ---- znodes ----

template <auto kDecode, auto kEncode>
void CheckZnode(std::string_view bytes) {
  CheckCodec(bytes, kDecode, kEncode);
}

void CheckBroker(std::string_view bytes) {
  CheckCodec(
      bytes, [](std::string_view data) { return cluster::DecodeBroker(data, BrokerId(1), 7); },
      [](const cluster::BrokerInfo& broker) { return cluster::EncodeBroker(broker, 0); });
}

void CheckPartitionState(std::string_view bytes) {
  CheckCodec(
      bytes, [](std::string_view data) { return cluster::DecodePartitionState(data, 3); },
      cluster::EncodePartitionState);
}

void CheckController(std::string_view bytes) {
  CheckCodec(bytes, cluster::DecodeController, [](BrokerId broker) { return cluster::EncodeController(broker, 0); });
}

void CheckGroupSlot(std::string_view bytes) {
  CheckCodec(
      bytes, [](std::string_view data) { return cluster::DecodeGroupSlot(data, 3); }, cluster::EncodeGroupSlot);
}

void CheckElections(std::string_view bytes) {
  CheckCodec(
      bytes, [](std::string_view data) { return cluster::DecodeElections(data, 3); }, cluster::EncodeElections);
}

void CheckDetails(std::string_view bytes) {
  const auto decode = [](std::string_view data) {
    group::CommittedOffset value;
    return group::DecodeDetails(data, &value) ? std::optional(value) : std::nullopt;
  };
  CheckCodec(bytes, decode, group::EncodeDetails);
}

void CheckPendingOffset(std::string_view bytes) {
  group::PendingOffsets offsets("g");
  const bool loaded = offsets.Load(bytes);
  SYNOD_CHECK(offsets.Transactions().size() == (loaded ? 1 : 0));
}

constexpr std::array<Check, 19> kZnodes = {
    CheckZnode<cluster::DecodeClusterId, cluster::EncodeClusterId>,
    CheckBroker,
    CheckZnode<cluster::DecodeTopic, cluster::EncodeTopic>,
    CheckPartitionState,
    CheckController,
    CheckZnode<cluster::DecodeNumber, cluster::EncodeNumber>,
    CheckGroupSlot,
    CheckZnode<cluster::DecodeConfig, cluster::EncodeConfig>,
    CheckElections,
    CheckZnode<cluster::DecodeProducerIdBlock, cluster::EncodeProducerIdBlock>,
    CheckDetails,
    CheckZnode<group::DecodeGeneration, group::EncodeGeneration>,
    CheckZnode<cluster::DecodeKnownBroker, cluster::EncodeKnownBroker>,
    CheckZnode<cluster::DecodeTombstone, cluster::EncodeTombstone>,
    CheckZnode<cluster::DecodeQuarantineReport, cluster::EncodeQuarantineReport>,
    CheckZnode<group::DecodeConsumerState, group::EncodeConsumerState>,
    CheckZnode<group::DecodeMember, group::EncodeMember>,
    CheckZnode<broker::transaction::DecodeRecord, broker::transaction::EncodeRecord>,
    CheckPendingOffset,
};

// ---- examples ----

log::LogState ExampleState() {
  log::LogState state;
  state.topic_id.bytes.fill(1);
  state.segments.resize(1);
  broker::BatchHeader batch;
  batch.batch_length = 200;
  batch.producer_id = 7;
  batch.producer_epoch = 0;
  batch.max_timestamp = 1700000000000;
  for (int i = 0; i < 3; ++i) {
    batch.base_offset = batch.base_sequence = i;
    batch.leader_epoch = i;
    state.Add(batch, 1700000000000, 100);
  }
  state.damage.push_back({1, 2});
  return state;
}

cluster::TopicInfo ExampleTopic() {
  cluster::TopicInfo topic;
  topic.id.bytes.fill(1);
  topic.partitions.resize(2);
  topic.partitions[0].replicas = {BrokerId(1), BrokerId(2), BrokerId(3)};
  topic.partitions[0].adding = {BrokerId(3)};
  topic.partitions[0].removing = {BrokerId(1)};
  topic.partitions[1].replicas = {BrokerId(2)};
  return topic;
}

group::Generation ExampleGeneration() {
  group::MemberFacts member;
  member.identity = {"member-1", "instance"};
  member.client_id = "client";
  member.session_timeout = absl::Seconds(10);
  member.protocols = {{"range", "metadata"}};
  member.assignment = "assignment";
  group::Generation generation;
  generation.number = 3;
  generation.protocol_type = "consumer";
  generation.members = {member};
  return generation;
}

}  // namespace

void RunBrokerFile(const Target&, std::string_view input) { RunOneOf(kFiles, input); }

std::vector<Seed> BrokerFileSeeds() {
  const log::LogState state = ExampleState();
  const std::string topic = state.topic_id.ToString();
  return InOrder({{"index", WithoutSeal(state.index.Encode(kSegmentBytes))},
                  {"checkpoint", WithoutSeal(state.Encode())},
                  {"high_watermarks", absl::StrCat("1\n", topic, " 0 5\n", topic, " 1 7\n")},
                  {"meta_properties", "#\nversion=0\nbroker.id=1\ncluster.id=c\ndirectory.id=\\u0064\n"}});
}

void RunZnode(const Target&, std::string_view input) { RunOneOf(kZnodes, input); }

std::vector<Seed> ZnodeSeeds() {
  const broker::Registration registration{7, "directory"};
  const cluster::BrokerInfo broker{BrokerId(1), registration, {{"PLAINTEXT", "::1", 9092}, {"OUT", "host", 1}}, "rack"};
  const cluster::PartitionState state{
      BrokerId(1), broker::LeaderEpoch(3), 2, {BrokerId(1), BrokerId(2)}, {{BrokerId(1), registration}}};
  const broker::TopicId id = ExampleTopic().id;
  group::MemberRecord member{{ExampleGeneration().members[0], "User:a", "rack", {{"t"}, "u.*", "range"}}, 1, 3, 2};
  member.assigned = {{{id, 0}, 2}, {{id, 1}, 3}};
  broker::transaction::Record transaction{.producer = {50, 1}, .timeout_ms = 1000};
  transaction.state = broker::transaction::State::kOngoing;
  transaction.participants = {{{id, {0, 1}}}, {"g"}};
  group::PendingOffsets::Pending pending{{50, 1}, {"t", 0}, id, {5, 3, "metadata"}};
  return InOrder(
      {{"cluster_id", cluster::EncodeClusterId("cluster")},
       {"broker", cluster::EncodeBroker(broker, 1)},
       {"topic", cluster::EncodeTopic(ExampleTopic())},
       {"partition_state", cluster::EncodePartitionState(state)},
       {"controller", cluster::EncodeController(BrokerId(1), 1)},
       {"number", cluster::EncodeNumber(-12)},
       {"group_slot", cluster::EncodeGroupSlot({BrokerId(1), registration, 2})},
       {"config", cluster::EncodeConfig({{"retention.ms", "1000"}, {"cleanup.policy", "compact"}})},
       {"elections", cluster::EncodeElections({{{"t", 0}}, {{"u", 1}}})},
       {"producer_ids", cluster::EncodeProducerIdBlock({BrokerId(1), 0, 999})},
       {"details", group::EncodeDetails({5, 3, "metadata"})},
       {"generation", group::EncodeGeneration(ExampleGeneration())},
       {"known_broker", cluster::EncodeKnownBroker({"rack"})},
       {"tombstone", cluster::EncodeTombstone({"t", 1})},
       {"kept_tombstone",
        cluster::EncodeTombstone({"t", 1, cluster::KeptTopic{2, 3, 9, {{"a", "b"}}, broker::TopicId{{1}}, "u"}})},
       {"quarantine_report", cluster::EncodeQuarantineReport({"t", "dir", {{0, {broker::LeaderEpoch(3), 10, 100}}}})},
       {"consumer_state", group::EncodeConsumerState({3, 1})},
       {"member", group::EncodeMember(member)},
       {"transaction", EncodeRecord(transaction)},
       {"pending_offset", group::PendingOffsets("g").Put(&pending)->data}});
}

}  // namespace synod::fuzz
