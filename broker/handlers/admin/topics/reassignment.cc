#include "broker/handlers/admin/topics/reassignment.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/controller/election.h"
#include "broker/handlers/admin/topics/topic_change.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/metadata/read_only_topic.h"
#include "broker/handlers/metadata/topic_plan.h"

namespace synod::broker::handlers {
namespace {

using protocol::AlterPartitionReassignmentsRequest;
using protocol::AlterPartitionReassignmentsResponse;
using protocol::ListPartitionReassignmentsRequest;
using protocol::ListPartitionReassignmentsResponse;
using Replicas = std::vector<BrokerId>;

// `from` without what is in `without`, in its order.
Replicas Less(const Replicas& from, const Replicas& without) {
  Replicas rest;
  std::copy_if(from.begin(), from.end(), std::back_inserter(rest),
               [&](BrokerId id) { return std::find(without.begin(), without.end(), id) == without.end(); });
  return rest;
}

bool IsMoving(const cluster::PartitionInfo& partition) {
  return !partition.adding.empty() || !partition.removing.empty();
}

// Cancelling or replacing a move drops its new replicas at once, and they may have the only copy of some records.
EntryResult CheckCopyStays(const cluster::ClusterImage& image, const cluster::PartitionInfo& before,
                           const Replicas& after) {
  if (!before.state.has_value() || before.state->unused) return {};
  if (auto gap = controller::GapObstacle(before, image.brokers(), Less(before.replicas, after)))
    return {ErrorCode::kInvalidReplicaAssignment, *std::move(gap)};
  const Replicas dropped = Less(before.state->isr, Less(before.state->isr, Less(before.replicas, after)));
  Replicas kept = Less(before.state->isr, Less(before.state->isr, after));
  std::erase_if(kept, [&](BrokerId id) {  // those that are known to have lost their records
    const auto then = before.state->registrations.find(id);
    return then == before.state->registrations.end() || then->second.czxid == 0 ||
           (image.broker(id) != nullptr && image.broker(id)->registration.log_dir_id != then->second.log_dir_id);
  });
  const auto any_running = [&](const Replicas& ids) {
    return std::any_of(ids.begin(), ids.end(), [&](BrokerId id) {
      return image.broker(id) != nullptr && controller::InSyncNow(before, *image.broker(id));
    });
  };
  if (dropped.empty() || (!kept.empty() && (any_running(kept) || !any_running(dropped)))) return {};
  return {ErrorCode::kInvalidReplicaAssignment,
          absl::StrCat("the latest records may be only on the new replicas ", ToString(dropped), ", because none of ",
                       ToString(after), " is in sync; start one of those, or choose replicas that include one of ",
                       ToString(dropped))};
}

// During a move, the replication factor is that of its target.
EntryResult CheckSameFactor(const cluster::PartitionInfo& partition, size_t wanted) {
  const size_t factor = Less(partition.replicas, partition.removing).size();
  if (factor == wanted) return {};
  return {ErrorCode::kInvalidReplicationFactor, absl::StrCat("the replication factor would change from ", factor,
                                                             " to ", wanted, ", which the request does not allow")};
}

using TopicRequest = AlterPartitionReassignmentsRequest::Topics;

EntryResult NoSuchPartition(const std::string& topic, int32_t index) {
  return {ErrorCode::kUnknownTopicOrPartition, absl::StrCat("topic '", topic, "' has no partition ", index)};
}

// Each partition for itself: one that is refused does not hold up the others.
void Edit(const AdminParts& parts, const TopicRequest& request, bool may_resize, cluster::TopicInfo* topic,
          std::vector<EntryResult>* outcomes) {
  const bool unclean = parts.config->Settings(request.name).unclean_leader_election;
  std::set<int32_t> seen;
  for (size_t i = 0; i < request.partitions.size(); ++i) {
    const int32_t index = request.partitions[i].partition_index;
    EntryResult& outcome = (*outcomes)[i];
    if (index < 0 || index >= static_cast<int32_t>(topic->partitions.size())) {
      outcome = NoSuchPartition(request.name, index);
    } else if (!seen.insert(index).second) {
      outcome = {ErrorCode::kInvalidRequest, "the partition appears more than once in the request"};
    } else {
      cluster::PartitionInfo& partition = topic->partitions[static_cast<size_t>(index)];
      cluster::PartitionInfo next = partition;
      const auto& target = request.partitions[i].replicas;
      outcome = target ? BeginReassignment(*parts.image, Replicas(target->begin(), target->end()), &next)
                       : CancelReassignment(&next);
      if (outcome.ok() && target && !may_resize) outcome = CheckSameFactor(partition, target->size());
      if (outcome.ok() && !unclean) outcome = CheckCopyStays(*parts.image, partition, next.replicas);
      if (outcome.ok()) partition = std::move(next);
    }
  }
}

// Only the present assignment of __consumer_offsets is accepted, so that a saved plan of all topics can be executed.
void CheckOffsetsPlan(const AdminParts& parts, const TopicRequest& request, std::vector<EntryResult>* outcomes) {
  for (size_t i = 0; i < request.partitions.size(); ++i) {
    const auto& [index, target] = request.partitions[i];
    if (!IsOffsetsPartition(*parts.image, request.name, index)) {
      (*outcomes)[i] = NoSuchPartition(request.name, index);
    } else if (!target) {
      cluster::PartitionInfo at_rest;
      (*outcomes)[i] = CancelReassignment(&at_rest);
    } else if (*target != Numbers({parts.image->group_slot(index).broker})) {
      (*outcomes)[i] = RefuseOffsetsChange("it has no replicas to move");
    }
  }
}

}  // namespace

EntryResult BeginReassignment(const cluster::ClusterImage& image, const Replicas& target,
                              cluster::PartitionInfo* partition) {
  if (target.empty()) return {ErrorCode::kInvalidReplicaAssignment, "a partition must have at least one replica"};
  if (EntryResult bad = CheckPlaces(image, {target}, 0); !bad.ok()) return bad;
  const Replicas original = Less(partition->replicas, partition->adding);
  partition->adding = Less(target, original);
  partition->removing = Less(original, target);
  partition->replicas = target;
  partition->replicas.insert(partition->replicas.end(), partition->removing.begin(), partition->removing.end());
  return {};
}

EntryResult CancelReassignment(cluster::PartitionInfo* partition) {
  if (!IsMoving(*partition))
    return {ErrorCode::kNoReassignmentInProgress, "no reassignment is in progress for the partition"};
  partition->replicas = Less(partition->replicas, partition->adding);
  partition->adding.clear();
  partition->removing.clear();
  return {};
}

void Reassignments::Alter(const RequestInfo& /*info*/, const AlterPartitionReassignmentsRequest& request,
                          Respond<AlterPartitionReassignmentsResponse> respond) {
  std::vector<std::string> names;
  for (const auto& topic : request.topics) names.push_back(topic.name);
  WhenCurrent(parts_, names, false, [this, request, respond = std::move(respond)]() mutable {
    auto answer = std::make_shared<Gathering<AlterPartitionReassignmentsResponse>>(std::move(respond));
    const bool may_resize = request.allow_replication_factor_change;
    answer->response.allow_replication_factor_change = may_resize;
    answer->response.responses.resize(request.topics.size());
    auto reassign = [this, request, answer, may_resize](size_t i) {
      const TopicRequest& topic = request.topics[i];
      answer->response.responses[i].name = topic.name;
      auto outcomes = std::make_shared<std::vector<EntryResult>>(topic.partitions.size());
      answer->Open();
      Done done = Within(parts_.executor, request.timeout_ms, [answer, i, topic, outcomes](const EntryResult& whole) {
        for (size_t p = 0; p < topic.partitions.size(); ++p) {
          const EntryResult& outcome = whole.ok() ? (*outcomes)[p] : whole;
          auto& out = answer->response.responses[i].partitions.emplace_back();
          out.partition_index = topic.partitions[p].partition_index;
          out.error_code = outcome.code();
          out.error_message = outcome.text();
        }
        answer->Close();
      });
      if (IsOffsetsTopic(*parts_.image, topic.name)) {
        CheckOffsetsPlan(parts_, topic, outcomes.get());
        return done({});
      }
      const auto edit = [parts = parts_, topic, may_resize, outcomes](cluster::TopicInfo* info) -> EntryResult {
        Edit(parts, topic, may_resize, info, outcomes.get());
        return {};
      };
      ChangeTopic(parts_, topic.name, edit, std::move(done));
    };
    ForEachInSlices(parts_, request.topics.size(), std::move(reassign), [answer] { answer->Close(); });
  });
}

void Reassignments::List(const RequestInfo& /*info*/, const ListPartitionReassignmentsRequest& request,
                         Respond<ListPartitionReassignmentsResponse> respond) {
  std::map<std::string, std::set<int32_t>> asked;
  if (request.topics) {
    for (const auto& topic : *request.topics)
      asked[topic.name].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
  }
  ListPartitionReassignmentsResponse response;
  for (const auto& [name, topic] : parts_.image->topics()) {
    const auto wanted = asked.find(name);
    if (request.topics && wanted == asked.end()) continue;
    ListPartitionReassignmentsResponse::Topics out;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const cluster::PartitionInfo& partition = topic.partitions[i];
      const auto index = static_cast<int32_t>(i);
      if (!IsMoving(partition) || (request.topics && !wanted->second.contains(index))) continue;
      out.partitions.push_back(
          {index, Numbers(partition.replicas), Numbers(partition.adding), Numbers(partition.removing)});
    }
    if (out.partitions.empty()) continue;
    out.name = name;
    response.topics.push_back(std::move(out));
  }
  respond(response);
}

}  // namespace synod::broker::handlers
