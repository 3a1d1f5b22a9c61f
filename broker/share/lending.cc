#include "broker/share/lending.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "broker/model/record_batch.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::share {
namespace {

// Bounds the loop's time for a partition whose records are scattered or aborted.
constexpr int kReadsPerLoan = 8;
// The log only estimates the size of a range.
constexpr size_t kReadSlackBytes = 4 << 10;

int64_t ReadLimitOf(const replication::Partition& partition, const cluster::ShareSettings& settings) {
  using replication::Isolation;
  return partition.ReadLimit(settings.read_committed ? Isolation::kReadCommitted : Isolation::kReadUncommitted);
}

// Tells which batches of an ascending sequence belong to aborted transactions.
class AbortedFilter {
 public:
  explicit AbortedFilter(std::vector<log::AbortedTransaction> aborted) : aborted_(std::move(aborted)) {}

  bool Hides(const BatchHeader& batch) {
    for (; next_ < aborted_.size() && aborted_[next_].first_offset <= batch.last_offset(); ++next_)
      markers_[aborted_[next_].producer_id] = aborted_[next_].marker_offset;
    const auto marker = markers_.find(batch.producer_id);
    return batch.transactional() && marker != markers_.end() && batch.base_offset < marker->second;
  }

 private:
  const std::vector<log::AbortedTransaction> aborted_;
  size_t next_ = 0;
  std::map<int64_t, int64_t> markers_;  // by producer: of its last aborted transaction that has begun
};

}  // namespace

bool HasAvailable(const replication::Partition& partition, const RecordWindow& window,
                  const cluster::ShareSettings& settings) {
  const int64_t next = window.NextAvailable(0);
  return next < partition.log()->start_offset() ||
         next < std::min(ReadLimitOf(partition, settings), window.start_offset() + settings.record_locks);
}

absl::Status LendFromLog(const replication::Partition& partition, const cluster::ShareSettings& settings,
                         absl::Duration now, RecordWindow* window, Demand* demand, size_t* bytes_left, Loan* loan) {
  log::PartitionLog& log = *partition.log();
  window->SkipDeleted(log.start_offset());
  const int64_t limit = ReadLimitOf(partition, settings);
  int64_t offset = log.start_offset();
  std::string bytes;
  for (int reads = 0; reads < kReadsPerLoan && demand->records > 0; ++reads) {
    offset = window->NextAvailable(offset);
    const int64_t room = window->start_offset() + settings.record_locks - offset;
    if (offset >= limit || room <= 0) break;
    // After a read that gave nothing, a whole window, or skipping aborted records would be slow for a small demand.
    const int64_t wanted = reads > 0 && loan->deliveries.empty() ? room : std::min(room, demand->records);
    const size_t estimate = log.ReadableBytes(offset, std::min(offset + wanted, limit)) + kReadSlackBytes;
    bytes.clear();
    // It is not limited to the window, because only the next batch shows how far a gap reaches.
    SYNOD_ASSIGN_OR_RETURN(const size_t read,
                           log.Read(offset, limit, std::min(estimate, *bytes_left), /*at_least_one=*/true, &bytes));
    if (read == 0) break;
    AbortedFilter aborted(settings.read_committed ? log.AbortedTransactions(offset, log.last_read_end())
                                                  : std::vector<log::AbortedTransaction>());
    for (std::string_view rest = bytes; !rest.empty();) {
      const BatchHeader header = BatchHeader::Decode(rest);
      const std::string_view batch = rest.substr(0, header.size_bytes());
      rest.remove_prefix(batch.size());
      const bool hidden = header.control() || header.record_count == 0 || aborted.Hides(header);
      window->Skip(offset, hidden ? header.next_offset() : header.base_offset);
      const int64_t first = std::max(offset, header.base_offset);
      offset = header.next_offset();
      if (hidden) continue;
      if (demand->only_skips && window->NextAvailable(first) < offset) return absl::OkStatus();
      if (demand->only_skips) continue;
      if (demand->served && batch.size() > *bytes_left) return absl::OkStatus();
      const int64_t lent_until = loan->deliveries.empty() ? -1 : loan->deliveries.back().end;
      const bool more = window->Lend(first, offset, settings, now, demand, &loan->deliveries);
      if (!loan->deliveries.empty() && loan->deliveries.back().end != lent_until) {
        loan->records.append(batch);
        *bytes_left -= std::min(*bytes_left, batch.size());
      }
      if (!more) return absl::OkStatus();
    }
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::share
