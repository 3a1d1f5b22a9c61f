#include "broker/replication/high_watermarks.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

constexpr char kName[] = "high-watermarks";

std::string Checksum(std::string_view text) { return absl::StrFormat("%08x", Crc32c(text)); }

}  // namespace

std::string EncodeOffsets(const HighWatermarks& offsets) {
  std::string text = "1\n";
  for (const auto& [partition, offset] : offsets) {
    absl::StrAppend(&text, partition.first.ToString(), " ", partition.second, " ", offset, "\n");
  }
  return text + Checksum(text);
}

absl::Status WriteHighWatermarks(storage::FileSystem* files, const std::string& log_dir, const HighWatermarks& marks) {
  const std::string text = EncodeOffsets(marks);
  const std::string path = absl::StrCat(log_dir, "/", kName);
  const std::string next = absl::StrCat(path, ".next");
  {
    SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, files->Open(next, storage::OpenMode::kCreate));
    SYNOD_RETURN_IF_ERROR(file->WriteAt(0, text));
  }
  return files->Rename(next, path);
}

HighWatermarks ReadHighWatermarks(storage::FileSystem* files, const std::string& log_dir) {
  return ReadOffsets(files, absl::StrCat(log_dir, "/", kName));
}

HighWatermarks ReadOffsets(storage::FileSystem* files, const std::string& path) {
  auto file = files->Open(path, storage::OpenMode::kRead);
  if (!file.ok()) return {};
  absl::StatusOr<std::string> whole = storage::ReadWhole(file->get());
  if (!whole.ok() || whole->size() < 8) return {};
  const std::string text = whole->substr(0, whole->size() - 8);
  if (Checksum(text) != whole->substr(text.size())) return {};
  HighWatermarks marks;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    TopicId topic;
    int32_t partition = 0;
    int64_t offset = 0;
    if (fields.size() != 3 || !TopicId::Parse(fields[0], &topic))
      continue;  // the version, and what follows the last line
    if (absl::SimpleAtoi(fields[1], &partition) && absl::SimpleAtoi(fields[2], &offset)) {
      marks[{topic, partition}] = offset;
    }
  }
  return marks;
}

}  // namespace synod::broker::replication
