// The compacted topic of the simulation: what its one producer writes, and what a replica's log amounts to.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace synod::sim {

inline constexpr std::string_view kTableTopic = "table";
// Only the simulation of links has it. Its retention is a fraction of a second.
inline constexpr char kExpiringTopic[] = "brief";
// See trimmed_topic.h.
inline constexpr char kTrimmedTopic[] = "trimmed";
inline constexpr int64_t kTrimmedRetentionBytes = 8000;
inline constexpr int64_t kTrimmedRetentionMs = 3000;
inline constexpr int64_t kTrimmedSegmentBytes = 3000;
// It has unclean.leader.election.enable=true (loss_run.h).
inline constexpr char kUncleanTopic[] = "unclean";

// Of every three records, one overwrites one of a few keys, one has a key of its own, and one deletes such a key.
std::string TableKey(int64_t number);
bool IsTableTombstone(int64_t number);

struct TableRow {
  std::string value;
  int64_t offset = 0;
};
using Table = std::map<std::string, TableRow>;

// Applies whole batches in their order.
Table TableOf(std::string_view batches);
// A key that has different values, or is in one table only; empty if there is none.
std::string FirstDifference(const Table& a, const Table& b);

}  // namespace synod::sim
