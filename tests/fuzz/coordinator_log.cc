// The durable log of a coordinator, opened over records that no disk could have left in that order. Their checksums are
// made right: a wrong one only ends the fuzzer's way, and damage has tests of its own (tests/integration).
//
//   input  := u8 snapshot index , u8 snapshot term , u8 cut_from , u8 base index , record*
//   record := u8 flags , u8 index , u8 term , u8 previous_term , u8 cut_counter , u8 commit , u8 synced index ,
//             u8 synced term , blob payload
#include <string>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/raft/storage/log_files.h"
#include "tests/fuzz/targets.h"
#include "tests/unit/coordinator/raft/storage/log_harness.h"

namespace synod::fuzz {
namespace {

using consensus::EntryType;
using storage::RecordHeader;

// Flags of a record.
constexpr uint8_t kTypeMask = 3;
constexpr uint8_t kMark = 4;
constexpr uint8_t kDamaged = 8;       // its payload
constexpr uint8_t kLinkUnknown = 16;  // it does not say what stood before it
constexpr uint8_t kNextSegment = 32;  // it begins one
constexpr uint8_t kRepaired = 64;     // it stands in the repair file
constexpr uint64_t kSegmentsMax = 16;

// Segments and the repair file, growing record by record.
class Files {
 public:
  explicit Files(StorageId storage) : storage_(storage) { Begin(); }

  void Add(ByteReader* in) {
    uint8_t flags = in->U8();
    if ((flags & kRepaired) != 0) flags &= static_cast<uint8_t>(~kMark);  // only entries are brought back
    RecordHeader header;
    header.storage = storage_;
    header.kind = (flags & kMark) != 0 ? storage::RecordKind::kMark : storage::RecordKind::kEntry;
    header.type = static_cast<EntryType>((flags & kTypeMask) % 3);
    header.index = LogIndex(in->U8());
    header.term = Term(in->U8());
    header.previous_term = Term(in->U8());
    header.cut_counter = in->U8();
    header.commit = LogIndex(in->U8());
    header.synced.index = LogIndex(in->U8());
    header.synced.term = Term(in->U8());
    const std::string_view payload = header.kind == storage::RecordKind::kMark ? std::string_view() : in->Blob();
    if (!in->ok()) return;
    header.payload_bytes = static_cast<uint32_t>(payload.size());
    header.previous_checksum = (flags & kLinkUnknown) != 0 ? 0 : last_checksum_;
    header.content_checksum = storage::ContentChecksum(header.term, header.index, header.type, payload);
    if (header.kind == storage::RecordKind::kEntry) last_checksum_ = header.content_checksum;
    if ((flags & kNextSegment) != 0 && segments_.size() < kSegmentsMax) Begin();
    const bool repaired = (flags & kRepaired) != 0;
    Put(header, payload, (flags & kDamaged) != 0, repaired ? storage::kRepairSegment : segments_.size(),
        repaired ? &repairs_ : &segments_.back());
  }

  void WriteTo(sim::SimDisk* disk) {
    for (uint64_t number = 1; number <= segments_.size(); ++number) {
      std::string& bytes = segments_[number - 1];
      bytes.resize(std::max<size_t>(bytes.size(), storage::kTestSegment), '\0');
      bytes.replace(0, 44, storage::EncodeSegmentHeader(storage_, number, bytes.size()).substr(0, 44));
      disk->Put("/d/log/" + storage::SegmentName(number), bytes);
    }
    if (!repairs_.empty()) disk->Put(std::string("/d/log/") + storage::kRepairName, repairs_);
  }

 private:
  void Begin() { segments_.emplace_back(storage::kSegmentHeaderBytes, '\0'); }

  static void Put(const RecordHeader& header, std::string_view payload, bool damaged, uint64_t segment,
                  std::string* file) {
    const size_t at = file->size();
    file->resize(at + storage::RecordBytes(payload.size()), '\0');
    EncodeHeader(header, segment, at, file->data() + at);
    file->replace(at + storage::kRecordHeaderBytes, payload.size(), payload);
    if (damaged && !payload.empty()) (*file)[at + storage::kRecordHeaderBytes] ^= 1;
  }

  const StorageId storage_;
  std::vector<std::string> segments_;
  std::string repairs_;
  uint32_t last_checksum_ = 0;
};

// Terms rise along a log. Where the records say otherwise nothing is promised but to live through it.
bool Plausible(const consensus::RecoveredLog& log) {
  Term before = log.last < log.first ? log.snapshot_term : Term(0);
  for (const consensus::LogEnd& run : log.term_runs) {
    if (run.term < before || (run.index > log.snapshot_index && run.term < log.snapshot_term)) return false;
    before = run.term;
  }
  return log.vote_end == consensus::LogEnd{before, log.last};
}

// What a log that opened promises: what is not damaged is there, and it goes on.
void CheckOpened(storage::LogHarness* harness) {
  storage::LogFiles* const log = harness->log.get();
  const consensus::RecoveredLog recovered = log->recovered();
  SYNOD_CHECK_EQ(log->last_index(), recovered.last);
  if (!Plausible(recovered)) return;
  for (LogIndex index = recovered.first; index <= recovered.last; ++index) {
    if (log->damaged().contains(index)) continue;
    const auto entries = log->ReadEntries(index, index + 1, 1 << 20);
    SYNOD_CHECK(entries.ok() && entries->size() == 1) << "entry " << index;
    SYNOD_CHECK_EQ(entries->front().index, index);
  }
  const LogIndex next = recovered.last + 1;
  const consensus::Entry entry{Term(300), next, EntryType::kCommands, MakeSharedBytes("next")};
  SYNOD_CHECK(log->Append({entry}, recovered.commit).ok());
  harness->SyncAndMark();
  const absl::Status again = harness->TryOpen();
  SYNOD_CHECK(again.ok()) << again.ToString();
  SYNOD_CHECK_EQ(harness->log->last_index(), next);
  SYNOD_CHECK(harness->log->recovered().damaged == recovered.damaged) << "it is forgotten";
}

}  // namespace

void RunCoordinatorLog(const Target&, std::string_view input) {
  ByteReader in(input);
  storage::LogHarness harness;
  harness.snapshot.index = LogIndex(in.U8());
  harness.snapshot.term = Term(in.U8());
  storage::StoredState stored = storage::HardStateStore::Load(&harness.disk, "/d").value()->state();
  stored.cut_from = LogIndex(in.U8());
  stored.cut_counter = stored.cut_from.value() == 0 ? 0 : 2;
  stored.base = {harness.snapshot.term, LogIndex(in.U8())};
  if (stored.base.index > harness.snapshot.index) return;  // only a snapshot lets the log begin later
  SYNOD_CHECK(storage::HardStateStore::Create(&harness.disk, "/d", stored).ok());
  Files files(stored.identity.storage);
  while (in.ok() && in.remaining() > 0) files.Add(&in);
  files.WriteTo(&harness.disk);
  const absl::Status opened = harness.TryOpen();
  SYNOD_CHECK(opened.ok() || absl::IsDataLoss(opened)) << opened.ToString();
  if (opened.ok()) CheckOpened(&harness);
}

std::vector<Seed> CoordinatorLogSeeds() {
  const auto record = [](uint8_t flags, uint8_t index, uint8_t term, uint8_t previous_term, uint8_t synced,
                         std::string_view payload, ByteWriter* out) {
    for (const uint8_t field : {flags, index, term, previous_term, uint8_t{0}, synced, synced, previous_term})
      out->U8(field);
    if ((flags & kMark) == 0) out->Blob(payload);
  };
  const auto begin = [](std::string_view head) {
    ByteWriter out;
    out.Append(head);
    return out;
  };
  const std::string members = consensus::Configuration{{{{ServerId(1), StorageId(1)}, {}, "h:1"}}}.Encode();

  ByteWriter plain = begin({"\0\0\0\0", 4});
  record(2, 1, 1, 0, 0, members, &plain);
  record(1, 2, 1, 1, 1, "two", &plain);
  record(1 | kNextSegment, 3, 2, 1, 2, "three", &plain);
  record(kMark, 3, 2, 1, 3, "", &plain);

  ByteWriter damaged = begin({"\2\1\0\0", 4});
  record(1, 2, 1, 1, 0, "two", &damaged);
  record(1 | kDamaged, 3, 1, 1, 2, "three", &damaged);
  record(1, 4, 1, 1, 3, "four", &damaged);
  record(1 | kRepaired | kLinkUnknown, 3, 1, 1, 3, "three", &damaged);
  record(1, 6, 2, 1, 4, "six", &damaged);

  ByteWriter behind = begin({"\5\2\3\2", 4});
  record(1, 3, 1, 1, 0, "cut", &behind);
  record(1, 4, 1, 1, 2, "below the snapshot", &behind);
  return {{"plain", plain.Take()}, {"damaged", damaged.Take()}, {"behind_snapshot", behind.Take()}};
}

}  // namespace synod::fuzz
