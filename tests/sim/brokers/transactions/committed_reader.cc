#include "tests/sim/brokers/transactions/committed_reader.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/model/record_batch.h"
#include "tests/sim/brokers/reader.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::TopicPartition;
using broker::protocol::FetchRequest;
using broker::protocol::FetchResponse;

void CommittedReader::Read(const TopicPartition& partition, bool again) {
  const auto leader = client_->LeaderOf(partition);
  if (!leader) return client_->Refresh([] {});
  Random& random = client_->random();
  const int64_t from = again ? static_cast<int64_t>(random.Below(reached_[partition] + 1)) : reached_[partition];
  FetchRequest request;
  request.max_wait_ms = 100;
  request.min_bytes = 1;
  request.isolation_level = 1;
  request.topics.emplace_back().topic = partition.topic;
  request.topics[0].partitions.push_back(
      {.partition = partition.partition,
       .current_leader_epoch = leader->epoch,
       .fetch_offset = from,
       .partition_max_bytes = static_cast<int32_t>(random.Between(1, again ? 1000 : 8000))});
  // Any broker must answer correctly, whether or not the leader would have sent this consumer there.
  const NodeNumber replica = again && random.OneIn(2) ? client_->AnyBroker() : leader->broker;
  const bool follower = replica != leader->broker;
  request.rack_id = RackOf(replica);
  SessionFetcher& fetcher = again ? rereader_ : fetchers_[partition];
  fetcher.Fetch(
      client_, replica, client_->calls().IdleLane(replica, kWorkLane), request, absl::Milliseconds(500),
      [this, partition, from, follower](const absl::StatusOr<const FetchResponse*>& answer) {
        if (!answer.ok() || (*answer)->responses.empty() || (*answer)->responses[0].partitions.at(0).error_code != 0)
          return client_->Refresh([] {});
        const auto& entry = (*answer)->responses[0].partitions[0];
        if (entry.preferred_read_replica >= 0) return;
        if (!entry.records.has_value()) truth_->Count("partitions left out by a fetch session");
        if (follower) truth_->Count("fetches served by a follower");
        OnFetched(partition, from, entry);
      });
}

void CommittedReader::OnFetched(const TopicPartition& partition, int64_t from,
                                const FetchResponse::Responses::Partitions& entry) {
  std::vector<broker::log::AbortedTransaction> aborted;
  if (entry.aborted_transactions) {
    aborted.reserve(entry.aborted_transactions->size());
    for (const auto& each : *entry.aborted_transactions) aborted.push_back({each.producer_id, each.first_offset});
  }
  const int64_t to = truth_->OnRead(partition, from, entry.records.value_or(""), aborted);
  if (to > std::max(from, entry.last_stable_offset) || entry.last_stable_offset > entry.high_watermark)
    truth_->Violated(absl::StrCat(partition.ToString(), " was read to ", to, " with a last stable offset of ",
                                  entry.last_stable_offset, " and a high watermark of ", entry.high_watermark,
                                  " (T2)"));
  if (entry.last_stable_offset < entry.high_watermark) truth_->Count("fetches limited by an open transaction");
  reached_[partition] = std::max(reached_[partition], to);
}

void CommittedReader::AskPosition(Application* application) {
  if (!application->atomic() || !application->position) return;
  client_->Send(PositionRequest(*application), [this, application, least = *application->position,
                                                staged = application->last_staged,
                                                restores = truth_->restores()](const TransactionAnswer& answer) {
    if (answer.error == ErrorCode::kUnstableOffsetCommit) truth_->Count("unstable offsets refused");
    if (answer.error != ErrorCode::kNone || restores != truth_->restores()) return;
    const bool passed_over =
        staged != nullptr && answer.offset < staged->to && !truth_->IsForgotten(staged->producer.id);
    if (passed_over) staged->taken_as_aborted = "require_stable had returned an older offset (T9)";
    if (answer.offset < least || answer.offset > *application->position || (passed_over && staged->committed))
      truth_->Violated(absl::StrCat(application->id, ": require_stable returned offset ", answer.offset, " instead of ",
                                    *application->position, " (T9)"));
  });
}

void CommittedReader::WritePlain(const TopicPartition& partition) {
  const std::string key = absl::StrCat(kUncheckedKey, "-plain", ++plain_records_);
  client_->Send(BatchRequest("", partition, broker::BatchBuilder().Add(key, key, 1'700'000'000'000).Build(), false),
                [this, partition, key](const TransactionAnswer& answer) {
                  if (answer.error == ErrorCode::kNone) truth_->OnWritten(nullptr, partition, answer.offset, key, key);
                });
}

}  // namespace synod::sim
