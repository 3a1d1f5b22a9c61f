// A backup or a file of the log archive: frames as { u8 kind , blob payload }*. Their checksums are made right, so that
// the input reaches what decodes the payloads.
#include "coordinator/server/backup/backup_file.h"

#include <string>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/server/backup/archive_segment.h"
#include "tests/fuzz/targets.h"
#include "tests/support/sim_file.h"

namespace synod::fuzz {

void RunBackupFile(const Target&, std::string_view input) {
  std::string frames;
  uint32_t checksum = 0;
  for (ByteReader in(input); in.remaining() > 0;) {
    const char kind = static_cast<char>(in.U8());
    backup::AppendFrame(kind, in.Blob(), &checksum, &frames);
  }
  sim::SimDisk disk;
  SYNOD_CHECK(disk.CreateDirectories("/d").ok());
  SYNOD_CHECK((*disk.Open("/d/backup", storage::OpenMode::kCreate))->WriteAt(0, "SYNODBAK" + frames).ok());
  SYNOD_CHECK((*disk.Open("/d/log", storage::OpenMode::kCreate))->WriteAt(0, "SYNODLOG" + frames).ok());
  const absl::Status read = backup::ReadBackup(&disk, "/d/backup", nullptr).status();
  SYNOD_CHECK(read.ok() || read.message().find("/d/backup") == 0) << read.ToString();
  auto segment = backup::SegmentReader::Open(&disk, "/d/log", /*may_be_torn=*/false);
  if (!segment.ok()) return;
  LogIndex last = segment->start().last.index;
  for (auto entry = segment->Next(); entry.ok() && entry->has_value(); entry = segment->Next())
    SYNOD_CHECK_EQ((*entry)->index, ++last);
}

std::vector<Seed> BackupFileSeeds() {
  using std::string_view_literals::operator""sv;
  const auto frame = [](char kind, std::string_view payload) {
    ByteWriter out;
    out.U8(static_cast<uint8_t>(kind));
    out.Blob(payload);
    return out.Take();
  };
  // Version 1; all else is zero.
  const std::string log_header = "\1" + std::string(19, '\0');
  return {
      {"backup", frame('H', backup::Header().Encode()) + frame('R', "\1c\7\2\0\1\1\0\0\0\2ta\1b"sv) + frame('S', "")},
      {"log",
       frame('H', log_header) + frame('E', "\1\1\0\0"sv) + frame('E', "\2\1\1\6\1\0\0\1\1x"sv) + frame('T', "\2")}};
}

}  // namespace synod::fuzz
