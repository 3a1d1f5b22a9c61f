// The small files of a broker's log directories, and its write-ahead log. The first byte of the input says which.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "broker/log/log_state.h"
#include "broker/log/purged_offset.h"
#include "broker/replication/high_watermarks.h"
#include "broker/server/directory_set.h"
#include "coordinator/base/crc32c.h"
#include "tests/fuzz/again.h"
#include "tests/fuzz/one_of.h"
#include "tests/fuzz/targets.h"
#include "tests/fuzz/write_ahead_log.h"
#include "tests/support/sim_file.h"

namespace synod::fuzz {
namespace {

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

void CheckPurgedOffset(std::string_view bytes) {
  CheckCodec(Sealed(bytes), log::DecodePurgedOffset, log::EncodePurgedOffset);
}

constexpr std::array<Check, 6> kFiles = {CheckIndex,        CheckCheckpoint,   CheckHighWatermarks,
                                         CheckLogDirectory, CheckPurgedOffset, CheckWriteAheadLog};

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

}  // namespace

void RunBrokerFile(const Target&, std::string_view input) { RunOneOf(kFiles, input); }

std::vector<Seed> BrokerFileSeeds() {
  const log::LogState state = ExampleState();
  const std::string topic = state.topic_id.ToString();
  return InOrder(kFiles, {{"index", WithoutSeal(state.index.Encode(kSegmentBytes))},
                          {"checkpoint", WithoutSeal(state.Encode())},
                          {"high_watermarks", absl::StrCat("1\n", topic, " 0 5\n", topic, " 1 7\n")},
                          {"meta_properties", "#\nversion=0\nbroker.id=1\ncluster.id=c\ndirectory.id=\\u0064\n"},
                          {"purged_offset", WithoutSeal(log::EncodePurgedOffset(7))},
                          {"write_ahead_log", ExampleWriteAheadLog()}});
}

}  // namespace synod::fuzz
