#include "coordinator/migration/zkdata/txn_log.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::zkdata {
namespace {

constexpr std::string_view kLogMagic("ZKLG\0\0\0\2", 8);  // with the version
constexpr size_t kLogHeaderBytes = 16;
constexpr size_t kRecordHeaderBytes = 12;
constexpr char kEndOfRecord = 0x42;

bool IsAllZero(std::string_view bytes) {
  return bytes.empty() || (bytes[0] == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

// ZooKeeper extends a log with zeros in advance. Anything else behind the end means that records were lost.
void ExpectZerosToTheEnd(JuteReader& in, uint64_t start) {
  constexpr size_t kStep = 64 << 10;
  for (std::string_view rest = in.Peek(kStep); !rest.empty(); rest = in.Peek(kStep)) {
    if (!IsAllZero(rest)) {
      return in.FailAt(start, absl::StrCat("the record is damaged, and more data follows at offset ",
                                           in.offset() + rest.find_first_not_of('\0')));
    }
    in.Take(rest.size());
  }
}

// A damaged length can reach over whole records into the zeros, and so look like a torn tail. `body` is what it covers.
bool HidesWholeRecord(std::string_view body, int64_t checksum) {
  uint32_t so_far = 1;
  size_t summed = 0;
  size_t budget = 4 * body.size();  // keeps the search linear
  for (size_t end = body.find(kEndOfRecord); end != std::string_view::npos; end = body.find(kEndOfRecord, end + 1)) {
    so_far = Adler32(body.substr(summed, end - summed), so_far);
    summed = end;
    if (so_far == checksum) return true;
    const std::string_view next = body.substr(end + 1);
    if (next.size() <= kRecordHeaderBytes) continue;
    JuteReader header(next);
    const int64_t next_checksum = header.Long();
    const size_t length = static_cast<uint32_t>(header.Int());
    if (next_checksum >> 32 != 0 || length == 0 || length >= next.size() - kRecordHeaderBytes) continue;
    if (next[kRecordHeaderBytes + length] != kEndOfRecord) continue;
    if (length > budget || Adler32(next.substr(kRecordHeaderBytes, length)) == next_checksum) return true;
    budget -= length;
  }
  return false;
}

}  // namespace

absl::StatusOr<std::optional<uint64_t>> ReadTxnLog(JuteReader::Source source,
                                                   const std::function<absl::Status(const LogRecord&)>& visit) {
  JuteReader in(std::move(source), /*checksummed=*/false);
  const auto end = [&in](uint64_t start, bool torn) -> absl::StatusOr<std::optional<uint64_t>> {
    ExpectZerosToTheEnd(in, start);
    SYNOD_RETURN_IF_ERROR(in.status());
    return torn ? std::optional(start) : std::nullopt;
  };

  const std::string_view header = in.Take(in.Peek(kLogHeaderBytes).size());
  if (header.size() < kLogHeaderBytes || !header.starts_with(kLogMagic)) {
    if (!kLogMagic.starts_with(header.substr(0, header.find_last_not_of('\0') + 1)))
      in.FailAt(0, "this is not the header of a ZooKeeper transaction log");
    return end(0, /*torn=*/true);
  }
  for (;;) {
    const uint64_t start = in.offset();
    const std::string_view head = in.Take(in.Peek(kRecordHeaderBytes).size());
    if (head.size() < kRecordHeaderBytes || IsAllZero(head)) return end(start, /*torn=*/!IsAllZero(head));
    JuteReader fields(head);
    const int64_t checksum = fields.Long();
    const size_t length = static_cast<uint32_t>(fields.Int());
    if (checksum >> 32 != 0 || length > JuteReader::kMaxLength) in.FailAt(start, "the record's header is damaged");
    const std::string_view body = in.Take(in.Peek(length + 1).size());
    if (body.size() <= length || body.back() == 0) {
      if (HidesWholeRecord(body, checksum)) in.FailAt(start, "the record's length is damaged");
      return end(start, /*torn=*/true);
    }
    const std::string_view payload = body.substr(0, length);
    if (body.back() != kEndOfRecord) {
      in.FailAt(start, "the record's length or end mark is damaged");
    } else if (Adler32(payload) != checksum) {
      in.FailAt(start, "the record's checksum is wrong");
    } else if (const absl::Status status = visit({start, static_cast<uint32_t>(checksum), payload}); !status.ok()) {
      in.FailAt(start, std::string(status.message()));
    }
    SYNOD_RETURN_IF_ERROR(in.status());
  }
}

}  // namespace synod::zkdata
