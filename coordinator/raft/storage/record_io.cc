#include "coordinator/raft/storage/record_io.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/log_segment.h"

namespace synod::storage {
namespace {

absl::Status CorruptRecord(const char* part, const RecordPlace& place, LogIndex index) {
  const std::string file = place.segment == kRepairSegment ? kRepairName : SegmentName(place.segment);
  return absl::DataLossError(absl::StrCat("the ", part, " of log entry ", index.value(), " at offset ", place.offset,
                                          " of file ", file, " is damaged"));
}

}  // namespace

absl::StatusOr<RecordHeader> ReadEntryHeader(const RecordPlace& place, LogIndex index) {
  char bytes[kRecordHeaderBytes];
  SYNOD_ASSIGN_OR_RETURN(size_t got, place.file->Read(place.offset, sizeof bytes, bytes));
  std::optional<RecordHeader> header;
  if (got == sizeof bytes) header = DecodeHeader(bytes, place.segment, place.offset);
  if (!header || header->kind != RecordKind::kEntry || header->index != index ||
      RecordBytes(header->payload_bytes) > place.span) {
    return CorruptRecord("header", place, index);
  }
  return *header;
}

absl::StatusOr<consensus::Entry> ReadEntry(const RecordPlace& place, LogIndex index) {
  SYNOD_ASSIGN_OR_RETURN(RecordHeader header, ReadEntryHeader(place, index));
  std::string payload(header.payload_bytes, '\0');
  SYNOD_ASSIGN_OR_RETURN(size_t got,
                         place.file->Read(place.offset + kRecordHeaderBytes, payload.size(), payload.data()));
  if (got != payload.size() ||
      ContentChecksum(header.term, header.index, header.type, payload) != header.content_checksum) {
    return CorruptRecord("payload", place, index);
  }
  return consensus::Entry{header.term, index, header.type, MakeSharedBytes(std::move(payload))};
}

absl::Status WriteZeros(File* file, uint64_t begin, uint64_t end) {
  static const std::string zeros(256 * 1024, '\0');
  for (uint64_t at = begin; at < end; at += zeros.size()) {
    const size_t bytes = std::min<uint64_t>(zeros.size(), end - at);
    SYNOD_RETURN_IF_ERROR(file->WriteAt(at, std::string_view(zeros).substr(0, bytes)));
  }
  return absl::OkStatus();
}

}  // namespace synod::storage
