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
constexpr char kUnacknowledged[] = "unacknowledged";

std::string Checksum(std::string_view text) { return absl::StrFormat("%08x", Crc32c(text)); }

}  // namespace

absl::Status WriteHighWatermarks(storage::FileSystem* files, const std::string& log_dir, const HighWatermarks& marks,
                                 const HighWatermarks& unacknowledged) {
  std::string text = "1\n";
  for (const auto& [partition, offset] : marks) {
    absl::StrAppend(&text, partition.first.ToString(), " ", partition.second, " ", offset, "\n");
  }
  // Earlier releases skip lines with four fields.
  for (const auto& [partition, offset] : unacknowledged)
    absl::StrAppend(&text, partition.first.ToString(), " ", partition.second, " ", offset, " ", kUnacknowledged, "\n");
  text += Checksum(text);
  const std::string path = absl::StrCat(log_dir, "/", kName);
  const std::string next = absl::StrCat(path, ".next");
  {
    SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, files->Open(next, storage::OpenMode::kCreate));
    SYNOD_RETURN_IF_ERROR(file->WriteAt(0, text));
  }
  return files->Rename(next, path);
}

HighWatermarksFile ReadHighWatermarks(storage::FileSystem* files, const std::string& log_dir) {
  auto file = files->Open(absl::StrCat(log_dir, "/", kName), storage::OpenMode::kRead);
  if (!file.ok()) return {};
  absl::StatusOr<std::string> whole = storage::ReadWhole(file->get());
  if (!whole.ok() || whole->size() < 8) return {};
  const std::string text = whole->substr(0, whole->size() - 8);
  if (Checksum(text) != whole->substr(text.size())) return {};
  HighWatermarksFile found;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    TopicId topic;
    int32_t partition = 0;
    int64_t offset = 0;
    const bool unacknowledged = fields.size() == 4 && fields[3] == kUnacknowledged;
    if ((fields.size() != 3 && !unacknowledged) || !TopicId::Parse(fields[0], &topic))
      continue;  // the version, and what follows the last line
    if (absl::SimpleAtoi(fields[1], &partition) && absl::SimpleAtoi(fields[2], &offset)) {
      (unacknowledged ? found.unacknowledged : found.marks)[{topic, partition}] = offset;
    }
  }
  return found;
}

}  // namespace synod::broker::replication
