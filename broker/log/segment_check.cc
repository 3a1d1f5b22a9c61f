#include "broker/log/segment_check.h"

#include <iterator>
#include <memory>

#include "broker/log/batch_scanner.h"
#include "broker/log/placeholder.h"
#include "broker/log/shortage.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::log {
namespace {

constexpr uint64_t kCheckedAtOnce = 1 << 20;

bool IsExpected(const SegmentCheck& check, const BatchHeader& batch, int64_t offset) {
  const auto later = check.epochs.upper_bound(batch.last_offset());
  // No epoch is kept for the records below the start offset.
  const bool right_epoch = later == check.epochs.begin() || std::prev(later)->second.value() == batch.leader_epoch;
  return right_epoch && !IsPlaceholder(batch) && batch.next_offset() <= check.end.offset &&
         (batch.base_offset == offset || (batch.base_offset > offset && check.gaps));
}

}  // namespace

SegmentCheck::Result SegmentCheck::Run() const {
  Result result{.reached = from};
  const absl::StatusOr<std::unique_ptr<storage::File>> file = file_system->Open(path, storage::OpenMode::kRead);
  if (!file.ok()) {
    const bool missing = absl::IsNotFound(file.status());
    result.finding = IsShortage(file.status()) ? Finding::kPostponed : missing ? Finding::kNoFile : Finding::kSuspect;
    return result;
  }
  storage::UncachedReader reader(file->get());
  BatchScanner scanner(&reader, from.position, end.position, BatchScanner::Depth::kWhole);
  while (scanner.Next() && IsExpected(*this, scanner.header(), result.reached.offset)) {
    // A base offset that is too high looks like a gap, until the next batch overlaps it.
    const bool after_gap = scanner.header().base_offset > result.reached.offset;
    result.reached = {scanner.header().next_offset(), from.file_id, scanner.next_position()};
    result.bytes = result.reached.position - from.position;
    if (result.bytes >= (after_gap ? 2 : 1) * kCheckedAtOnce && result.reached.position < end.position) return result;
  }
  if (result.reached.position == end.position && (gaps || result.reached.offset == end.offset)) {
    result.reached.offset = end.offset;
    return result;
  }
  (*file)->DropCache();
  result.finding = Finding::kSuspect;
  return result;
}

}  // namespace synod::broker::log
