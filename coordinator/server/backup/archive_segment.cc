#include "coordinator/server/backup/archive_segment.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/interfaces/command_batch.h"

namespace synod::backup {
namespace {

constexpr std::string_view kSegmentMagic = "SYNODLOG";
constexpr uint8_t kSegmentVersion = 1;
constexpr char kStartFrame = 'H';
constexpr char kEntryFrame = 'E';
constexpr char kTimeFrame = 'T';

absl::Status Advance(const consensus::Entry& entry, LogPosition* position) {
  if (entry.index != position->last.index + 1 || entry.term < position->last.term) {
    return absl::DataLossError(absl::StrCat("entry ", entry.index.value(), " of term ", entry.term.value(),
                                            " does not follow entry ", position->last.index.value(), " of term ",
                                            position->last.term.value()));
  }
  if (entry.type == consensus::EntryType::kCommands) {
    SYNOD_ASSIGN_OR_RETURN(const interfaces::CommandBatch batch, interfaces::DecodeBatch(*entry.payload));
    position->time_ms = std::max(position->time_ms, batch.times.wall_ms);
  } else if (entry.type != consensus::EntryType::kNoop && entry.type != consensus::EntryType::kConfiguration) {
    return absl::DataLossError(absl::StrCat("entry ", entry.index.value(), " has an unknown type"));
  }
  position->last = {entry.term, entry.index};
  position->payload_checksum = Crc32c(*entry.payload);
  return absl::OkStatus();
}

}  // namespace

void AppendSegmentHeader(LogPosition* position, std::string* out) {
  ByteWriter header;
  header.U8(kSegmentVersion);
  header.U64(position->ensemble.value());
  header.Varint(position->last.index.value());
  header.Varint(position->last.term.value());
  header.U32(position->payload_checksum);
  header.U32(std::exchange(position->frame_checksum, 0));
  header.SignedVarint(position->time_ms);
  out->append(kSegmentMagic);
  AppendFrame(kStartFrame, header.bytes(), &position->frame_checksum, out);
}

absl::Status AppendEntry(const consensus::Entry& entry, LogPosition* position, std::string* out) {
  SYNOD_RETURN_IF_ERROR(Advance(entry, position));
  ByteWriter frame;
  frame.Varint(entry.index.value());
  frame.Varint(entry.term.value());
  frame.U8(static_cast<uint8_t>(entry.type));
  frame.Blob(*entry.payload);
  AppendFrame(kEntryFrame, frame.bytes(), &position->frame_checksum, out);
  return absl::OkStatus();
}

void AppendTimeMark(int64_t time_ms, LogPosition* position, std::string* out) {
  ByteWriter frame;
  frame.SignedVarint(time_ms);
  AppendFrame(kTimeFrame, frame.bytes(), &position->frame_checksum, out);
  position->time_ms = std::max(position->time_ms, time_ms);
}

SegmentReader::SegmentReader(FrameReader frames, const LogPosition& start, bool may_be_torn)
    : frames_(std::move(frames)), start_(start), position_(start), may_be_torn_(may_be_torn) {
  position_.frame_checksum = frames_.checksum();
}

absl::StatusOr<SegmentReader> SegmentReader::Open(storage::FileSystem* fs, const std::string& path, bool may_be_torn) {
  SYNOD_ASSIGN_OR_RETURN(FrameReader frames, FrameReader::Open(fs, path, kSegmentMagic, "an archived Synod log"));
  SYNOD_ASSIGN_OR_RETURN(const Frame frame, frames.Next());
  if (frame.kind != kStartFrame) return frames.Damaged("it has no header");
  ByteReader in(frame.payload);
  if (const int version = in.U8(); version != kSegmentVersion)
    return absl::UnimplementedError(absl::StrCat(path, ": archive format version ", version, " needs a newer Synod"));
  LogPosition start;
  start.ensemble = EnsembleId(in.U64());
  start.last.index = LogIndex(in.Varint());
  start.last.term = Term(in.Varint());
  start.payload_checksum = in.U32();
  start.frame_checksum = in.U32();
  start.time_ms = in.SignedVarint();
  if (!in.Finish("header").ok()) return frames.Damaged("its header is malformed");
  return SegmentReader(std::move(frames), start, may_be_torn);
}

absl::StatusOr<std::optional<consensus::Entry>> SegmentReader::Next() {
  while (!frames_.at_end()) {
    const absl::StatusOr<Frame> frame = frames_.Next();
    if (!frame.ok() && may_be_torn_ && frames_.truncated()) break;
    SYNOD_RETURN_IF_ERROR(frame.status());
    position_.frame_checksum = frames_.checksum();
    ByteReader in(frame->payload);
    if (frame->kind == kTimeFrame) {
      position_.time_ms = std::max(position_.time_ms, in.SignedVarint());
      if (!in.Finish("time mark").ok()) return frames_.Damaged("a time mark is malformed");
      continue;
    }
    consensus::Entry entry;
    entry.index = LogIndex(in.Varint());
    entry.term = Term(in.Varint());
    entry.type = static_cast<consensus::EntryType>(in.U8());
    entry.payload = MakeSharedBytes(std::string(in.Blob()));
    if (frame->kind != kEntryFrame || !in.Finish("entry").ok()) return frames_.Damaged("an entry is malformed");
    if (const absl::Status follows = Advance(entry, &position_); !follows.ok())
      return frames_.Damaged(std::string(follows.message()));
    return std::optional(std::move(entry));
  }
  return std::optional<consensus::Entry>();
}

}  // namespace synod::backup
