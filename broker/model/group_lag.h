// How far a consumer group is behind. The brokers' metrics, the console and `synod group describe` all count with this.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace synod::broker {

// In offsets, which are more than the records where compaction has left gaps, and between transactions.
struct PartitionLag {
  int64_t unread = 0;   // still in the log
  int64_t deleted = 0;  // after the commit, and removed by retention or DeleteRecords
};

// The offset after the last record. A consumer commits that, and not the offset after the transaction markers that
// follow it, so lag is counted up to here. The numbers come from the network.
inline int64_t EndOfRecords(int64_t end, int64_t trailing_markers) {
  return end - std::clamp<int64_t>(trailing_markers, 0, std::max<int64_t>(end, 0));
}

// Of a log from `start` to `end`. Without a commit, all of it is unread. A commit can be ahead of an end offset that
// was read just before it.
inline PartitionLag LagOf(std::optional<int64_t> committed, int64_t start, int64_t end) {
  start = std::max<int64_t>(std::min(start, end), 0);  // deleted trailing markers are not deleted records
  const int64_t position = std::max<int64_t>(committed.value_or(start), 0);
  const int64_t next = std::max(position, start);
  return {end > next ? end - next : 0, next - position};
}

// The sum over the partitions of the topics that a group reads.
struct GroupLag {
  int64_t unread = 0;  // a lower bound if some partitions are unknown
  int64_t deleted = 0;
  int64_t partitions = 0;   // that have a commit or a member
  int64_t uncommitted = 0;  // of those: without a commit, and counted from the start of the log
  int64_t unknown = 0;      // of those: their leaders have not told their offsets
  // The others. They are not counted, because a consumer that assigns partitions itself may leave them out on purpose.
  int64_t unassigned = 0;

  void Add(const std::optional<PartitionLag>& lag, bool committed) {
    ++partitions;
    if (!lag) {
      ++unknown;
      return;
    }
    uncommitted += committed ? 0 : 1;
    // The offsets come from the network.
    unread += std::min(lag->unread, INT64_MAX - unread);
    deleted += std::min(lag->deleted, INT64_MAX - deleted);
  }
  // nullopt: the group has no partition, or one is unknown.
  std::optional<int64_t> total() const { return partitions > 0 && unknown == 0 ? std::optional(unread) : std::nullopt; }
};

}  // namespace synod::broker
