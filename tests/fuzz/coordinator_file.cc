// The small files and records of a coordinator's data directory. The first byte of the input says which.
#include <array>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/raft/storage/hard_state.h"
#include "coordinator/raft/storage/key_format.h"
#include "coordinator/raft/storage/log_directory.h"
#include "coordinator/server/config/server_list.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/snapshot_codec.h"
#include "tests/fuzz/again.h"
#include "tests/fuzz/one_of.h"
#include "tests/fuzz/targets.h"
#include "tests/support/sim_file.h"

namespace synod::fuzz {
namespace {

constexpr StorageId kStorage(0x5151);

template <typename Value>
void CheckMember(std::string_view bytes) {
  CheckCodec(bytes, Value::Decode, [](const Value& value) { return value.Encode(); });
}

void CheckMetaRecord(std::string_view bytes) {
  CheckCodec(
      bytes, [](std::string_view value) { return storage::DecodeMetaRecord(kStorage, value); },
      [](const interfaces::SnapshotMeta& meta) { return storage::EncodeMetaRecord(kStorage, meta); });
}

void CheckCurrent(std::string_view bytes) { CheckCodec(Sealed(bytes), storage::DecodeCurrent, storage::EncodeCurrent); }

void CheckServers(std::string_view bytes) {
  CheckCodec(
      bytes, [](std::string_view text) { return server::DecodeServers(std::string(text)); }, server::EncodeServers);
}

void CheckOutcome(std::string_view bytes) {
  CheckCodec(bytes, statemachine::DecodeOutcome, [](const statemachine::Outcome& outcome) {
    ByteWriter out;
    EncodeOutcome(outcome, &out);
    return out.Take();
  });
}

void CheckCounters(std::string_view bytes) {
  CheckCodec(bytes, statemachine::DecodeCounters, statemachine::EncodeCounters);
}

// Whatever one copy has become, the other one is there; from then on both say the same.
void CheckSlots(std::string_view bytes) {
  const storage::SlotPair::Name name = {"/d", "slot", 0x1234};
  sim::SimDisk disk;
  SYNOD_CHECK(disk.CreateDirectories("/d").ok());
  SYNOD_CHECK(storage::SlotPair::Create(&disk, name, "body").ok());
  disk.Put("/d/slot.a", std::string(bytes));
  const auto mended = storage::SlotPair::Load(&disk, name, /*mend=*/true);
  SYNOD_CHECK(mended.ok() || absl::IsUnimplemented(mended.status())) << mended.status().ToString();
  if (!mended.ok()) return;
  const auto again = storage::SlotPair::Load(&disk, name, /*mend=*/false);
  SYNOD_CHECK(again.ok() && !(*again)->one_copy_was_bad() && (*again)->body() == (*mended)->body());
}

void CheckSegmentHeader(std::string_view bytes) {
  const std::string file = std::string(bytes) + std::string(storage::kSegmentHeaderBytes, '\0');
  if (storage::CheckSegmentHeader(file, kStorage, 7) != storage::SegmentHeaderState::kGood) return;
  const std::string own = storage::EncodeSegmentHeader(kStorage, 7, file.size());
  SYNOD_CHECK_EQ(file.substr(12, 16), own.substr(12, 16)) << "it names another storage or number";
}

constexpr std::array<Check, 11> kChecks = {CheckMember<consensus::Configuration>,
                                           CheckMember<interfaces::SnapshotMeta>,
                                           CheckMember<storage::StoredState>,
                                           CheckMember<storage::LogIdentity>,
                                           CheckMetaRecord,
                                           CheckCurrent,
                                           CheckServers,
                                           CheckOutcome,
                                           CheckCounters,
                                           CheckSlots,
                                           CheckSegmentHeader};

consensus::Configuration Members() {
  return {{{{ServerId(1), StorageId(11)}, consensus::MemberRole::kVoter, "host1:2888"},
           {{ServerId(2), StorageId(22)}, consensus::MemberRole::kLearner, "host2:2888"}}};
}

interfaces::SnapshotMeta Meta() {
  interfaces::SnapshotMeta meta;
  meta.index = LogIndex(10);
  meta.term = Term(3);
  meta.configuration = Members();
  return meta;
}

storage::StoredState Stored() {
  storage::StoredState stored;
  stored.identity = {ServerId(1), kStorage};
  stored.vote = {Term(3), ServerId(2)};
  stored.founding = Members();
  stored.remembered_end = consensus::LogEnd{Term(3), LogIndex(9)};
  return stored;
}

std::string OutcomeBytes() {
  statemachine::Outcome outcome;
  outcome.zxid = Zxid(9);
  outcome.results.resize(2);
  outcome.results[0].path = "/a";
  outcome.results[0].created = true;
  outcome.results[0].stat.czxid = Zxid(9);
  outcome.results[1].deleted = 2;
  ByteWriter out;
  EncodeOutcome(outcome, &out);
  return out.Take();
}

std::string SlotBytes() {
  sim::SimDisk disk;
  SYNOD_CHECK(disk.CreateDirectories("/d").ok());
  SYNOD_CHECK(storage::SlotPair::Create(&disk, {"/d", "slot", 0x1234}, "another body").ok());
  return disk.Contents("/d/slot.a").substr(0, 40);
}

}  // namespace

void RunCoordinatorFile(const Target&, std::string_view input) { RunOneOf(kChecks, input); }

std::vector<Seed> CoordinatorFileSeeds() {
  return InOrder(
      kChecks, {
                   {"configuration", Members().Encode()},
                   {"snapshot_meta", Meta().Encode()},
                   {"hard_state", Stored().Encode()},
                   {"log_identity", storage::LogIdentity{kStorage, 9}.Encode()},
                   {"meta_record", storage::EncodeMetaRecord(kStorage, Meta())},
                   {"current", WithoutSeal(storage::EncodeCurrent({{kStorage, EnsembleId(7)}, 3, LogIndex(10)}))},
                   {"servers",
                    server::EncodeServers({{ServerId(1), {}, ""}, {ServerId(2), consensus::MemberRole::kLearner, ""}})},
                   {"outcome", OutcomeBytes()},
                   {"counters", statemachine::EncodeCounters({Zxid(9), SessionId(2), 1, 1000, 3, 1})},
                   {"slots", SlotBytes()},
                   {"segment_header", storage::EncodeSegmentHeader(kStorage, 7, storage::kSegmentHeaderBytes)},
               });
}

}  // namespace synod::fuzz
