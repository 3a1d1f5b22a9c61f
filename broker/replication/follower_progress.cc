#include "broker/replication/follower_progress.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace synod::broker::replication {

void FollowerProgress::OnFetched(int64_t offset, int64_t log_start, int64_t leader_end, absl::Duration now) {
  // Under steady load it never has the end of this moment; that it has the end of its last fetch says as much.
  if (offset >= leader_end) {
    caught_up_at = now;
  } else if (offset >= end_at_fetch) {
    caught_up_at = std::max(caught_up_at, fetched_at);
  }
  removed = false;
  silence = absl::ZeroDuration();
  synced_offset = offset;
  log_start_offset = log_start;
  fetched_at = now;
  end_at_fetch = leader_end;
}

std::string FollowerProgress::DescribePosition(int64_t leader_end) const {
  if (synced_offset < 0) return "; it has not fetched in this leader epoch";
  return absl::StrCat("; it is at offset ", synced_offset, " of ", leader_end);
}

std::string FollowerProgress::DescribeLag(int64_t leader_end, absl::Duration now, absl::Duration lag_time_max) const {
  std::string position = DescribePosition(leader_end);
  if (synced_offset < 0) return position;
  if (caught_up_at == -absl::InfiniteDuration())
    return position + " and has not reached the end of the log in this leader epoch";
  return absl::StrCat(position, " and last caught up ", absl::ToInt64Milliseconds(now - caught_up_at),
                      " ms ago (replica.lag.time.max.ms is ", absl::ToInt64Milliseconds(lag_time_max), ")");
}

}  // namespace synod::broker::replication
