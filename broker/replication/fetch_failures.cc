#include "broker/replication/fetch_failures.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// About one second of retries.
constexpr int kAttemptsBeforeWarning = 10;

// After every leader change these errors are normal until both brokers have seen the new metadata.
bool IsStaleMetadata(ErrorCode error) {
  return error == ErrorCode::kNotLeaderOrFollower || error == ErrorCode::kFencedLeaderEpoch ||
         error == ErrorCode::kUnknownLeaderEpoch || error == ErrorCode::kUnknownTopicOrPartition ||
         error == ErrorCode::kUnknownTopicId;
}

}  // namespace

void FetchFailures::OnRequestFailed(const std::string& error, size_t partitions, const TopicPartition& example) {
  ++failed_requests_;
  if (std::exchange(request_error_, error) == error) {
    SLOG_DEBUG("broker {}: fetch request failed again: {}", leader_.value(), error);
    return;
  }
  events_->Add({absl::StrCat("broker ", leader_.value()), "fetch request to this leader failed",
                absl::StrCat(error, "; retrying for ", example.ToString(),
                             partitions > 1 ? absl::StrCat(" and ", partitions - 1, " more") : ""),
                true});
}

void FetchFailures::LogRequestRecovery() {
  request_error_.clear();
  events_->Add({absl::StrCat("broker ", leader_.value()), "fetch requests to this leader succeed again",
                absl::StrCat(std::exchange(failed_requests_, 0), " had failed")});
}

void FetchFailures::OnPartitionFailed(const Key& key, const TopicPartition& partition, ErrorCode error) {
  Failure& failure = partitions_.try_emplace(key, Failure{partition}).first->second;
  ++failure.attempts;
  if (failure.logged == error || (IsStaleMetadata(error) && failure.attempts < kAttemptsBeforeWarning)) {
    SLOG_DEBUG("{}: fetch from leader {} failed ({})", partition.ToString(), leader_.value(), ErrorCodeName(error));
    return;
  }
  failure.logged = error;
  events_->Add({partition.ToString(),
                absl::StrCat("fetch from leader ", leader_.value(), " failed (", Sv(ErrorCodeName(error)), ")"),
                "retrying", true});
}

void FetchFailures::EndPartitionFailures(absl::FunctionRef<bool(const Key&)> recovered) {
  std::vector<Key> ended;
  for (const auto& [key, failure] : partitions_) {
    if (recovered(key)) ended.push_back(key);
  }
  for (const Key& key : ended) EndFailure(key);
}

void FetchFailures::EndFailure(const Key& key) {
  const auto found = partitions_.find(key);
  if (found == partitions_.end()) return;
  const Failure& failure = found->second;
  if (failure.logged != ErrorCode::kNone) {
    events_->Add({failure.partition.ToString(), absl::StrCat("fetch from leader ", leader_.value(), " succeeds again"),
                  absl::StrCat(failure.attempts, " had failed")});
  }
  partitions_.erase(found);
}

}  // namespace synod::broker::replication
