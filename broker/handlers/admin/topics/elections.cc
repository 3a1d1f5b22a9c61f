#include "broker/handlers/admin/topics/elections.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/metadata/live_leader.h"
#include "broker/handlers/metadata/read_only_topic.h"

namespace synod::broker::handlers {
namespace {

using protocol::ElectLeadersRequest;
using protocol::ElectLeadersResponse;

ElectLeadersResponse ResponseOf(const std::map<TopicPartition, EntryResult>& outcomes) {
  ElectLeadersResponse response;
  auto* const topics = &response.replica_election_results;
  for (const auto& [partition, outcome] : outcomes) {
    if (topics->empty() || topics->back().topic != partition.topic) topics->emplace_back().topic = partition.topic;
    auto& result = topics->back().partition_result.emplace_back();
    result.partition_id = partition.partition;
    result.error_code = outcome.code();
    result.error_message = outcome.text();
  }
  return response;
}

}  // namespace

struct Elections::Request {
  Kind kind = Kind::kPreferred;
  std::set<TopicPartition> open;  // to be elected
  std::map<TopicPartition, Done> done;
};

void Elections::Elect(const RequestInfo& /*info*/, const ElectLeadersRequest& request,
                      Respond<ElectLeadersResponse> respond) {
  if (request.election_type != 0 && request.election_type != 1) {
    ElectLeadersResponse refusal;
    refusal.error_code = static_cast<int16_t>(ErrorCode::kInvalidRequest);
    return respond(refusal);
  }
  auto elections = std::make_shared<Request>();
  elections->kind = static_cast<Kind>(request.election_type);
  // Not part of the request, which would hold itself through what it is to call.
  auto outcomes = std::make_shared<std::map<TopicPartition, EntryResult>>();
  std::set<TopicPartition> asked;
  if (request.topic_partitions) {
    for (const auto& topic : *request.topic_partitions) {
      for (const int32_t partition : topic.partitions) asked.insert({topic.topic, partition});
    }
  } else {
    for (const auto& [name, topic] : parts_.image->topics()) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) asked.insert({name, static_cast<int32_t>(i)});
    }
  }
  for (const TopicPartition& partition : asked) {
    EntryResult outcome = Judge(elections->kind, partition);
    if (outcome.ok()) elections->open.insert(partition);
    // Who asks for all is told of those alone for which there was something to do.
    if (!request.topic_partitions && outcome.error == ErrorCode::kElectionNotNeeded) continue;
    (*outcomes)[partition] = std::move(outcome);
  }
  if (elections->open.empty()) return respond(ResponseOf(*outcomes));

  auto answer = std::make_shared<Gathering<ElectLeadersResponse>>(
      [outcomes, respond = std::move(respond)](const ElectLeadersResponse&) mutable {
        respond(ResponseOf(*outcomes));
      });
  for (const TopicPartition& partition : elections->open) {
    answer->Open();
    EntryResult* const slot = &(*outcomes)[partition];
    elections->done[partition] = Within(parts_.executor, request.timeout_ms, [answer, slot](EntryResult outcome) {
      *slot = std::move(outcome);
      answer->Close();
    });
  }
  answer->Close();
  Ask(elections);
}

EntryResult Elections::Judge(Kind kind, const TopicPartition& partition) const {
  if (IsOffsetsPartition(*parts_.image, partition.topic, partition.partition))
    return {ErrorCode::kElectionNotNeeded, "the partition is always led by the coordinator of its groups"};
  const cluster::TopicInfo* const topic = parts_.image->topic(partition.topic);
  const cluster::PartitionInfo* const info = parts_.image->partition(partition);
  if (info == nullptr || topic->deleting) {
    return {ErrorCode::kUnknownTopicOrPartition, absl::StrCat("partition ", partition.ToString(), " does not exist")};
  }
  if (IsElected(kind, partition))
    return {ErrorCode::kElectionNotNeeded, "the partition already has the requested leader"};
  if (kind == Kind::kUnclean) {
    const bool any = std::any_of(info->replicas.begin(), info->replicas.end(),
                                 [this](BrokerId id) { return parts_.image->broker(id) != nullptr; });
    if (any) return {};
    return {ErrorCode::kEligibleLeadersNotAvailable, "all replicas of the partition are offline"};
  }
  const BrokerId preferred = info->replicas.front();
  if (parts_.image->broker(preferred) == nullptr) {
    return {ErrorCode::kPreferredLeaderNotAvailable,
            absl::StrCat("the preferred leader, broker ", preferred.value(), ", is offline")};
  }
  if (info->state && std::count(info->state->isr.begin(), info->state->isr.end(), preferred) == 0) {
    return {ErrorCode::kPreferredLeaderNotAvailable,
            absl::StrCat("the preferred leader, broker ", preferred.value(), ", is not in sync")};
  }
  return {};
}

bool Elections::IsElected(Kind kind, const TopicPartition& partition) const {
  const cluster::PartitionInfo* const info = parts_.image->partition(partition);
  if (info == nullptr || !info->state) return false;
  const cluster::BrokerInfo* const leader = LiveLeader(*parts_.image, *info->state);
  return leader != nullptr && (kind == Kind::kUnclean || leader->id == info->replicas.front());
}

void Elections::Ask(const std::shared_ptr<Request>& request) {
  const std::string path(cluster::kPreferredElectionPath);
  const auto end_all = [request](const EntryResult& outcome) {
    for (auto& [partition, done] : request->done) done(outcome);
  };
  parts_.store->Read({path}, [this, request, path, end_all](const cluster::Store::Values& values) {
    if (!values) return end_all({ErrorCode::kRequestTimedOut, "the ensemble did not respond"});
    // What others asked for and the controller has not come to stays.
    const std::optional<cluster::Value>& value = values->front();
    cluster::ClusterImage::Elections elections;
    if (value) elections = cluster::DecodeElections(value->data, value->version).value_or(elections);
    (request->kind == Kind::kPreferred ? elections.preferred : elections.unclean)
        .insert(request->open.begin(), request->open.end());
    const std::string text = cluster::EncodeElections(elections);
    cluster::Write write = value ? cluster::Write::Set(path, text, value->version) : cluster::Write::Create(path, text);
    write.make_parents = !value;
    parts_.store->Commit({std::move(write)}, [this, request, end_all](const cluster::WriteOutcome& written) {
      if (written.result == cluster::WriteResult::kNotDone) return end_all(NotWritten(written));
      written.result == cluster::WriteResult::kDone ? Await(request, written.zxid) : Ask(request);
    });
  });
}

void Elections::Await(const std::shared_ptr<Request>& request, int64_t zxid) {
  for (auto& [partition, done] : request->done) {
    const auto is_decided = [this, kind = request->kind, partition = partition, zxid] {
      if (IsElected(kind, partition)) return true;
      const auto& elections = parts_.image->elections();
      const auto& open = kind == Kind::kPreferred ? elections.preferred : elections.unclean;
      return parts_.image->zxid() >= zxid && !open.contains(partition);
    };
    parts_.waits->EndWhen(
        partition.topic, is_decided,
        [this, kind = request->kind, partition = partition, done = std::move(done)](EntryResult outcome) mutable {
          if (outcome.ok() && !IsElected(kind, partition)) {
            outcome = {kind == Kind::kPreferred ? ErrorCode::kPreferredLeaderNotAvailable
                                                : ErrorCode::kEligibleLeadersNotAvailable,
                       "the controller found no eligible replica"};
          }
          done(std::move(outcome));
        });
  }
}

}  // namespace synod::broker::handlers
