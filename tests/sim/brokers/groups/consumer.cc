#include "tests/sim/brokers/groups/consumer.h"

#include "absl/strings/str_cat.h"
#include "broker/group/consumer/embedded.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::group::PartitionId;

SimConsumer::SimConsumer(KafkaClient* client, GroupChecker* checker, Options options)
    : client_(client), checker_(checker), options_(std::move(options)), belief_(*checker->AddBelief()) {
  if (!options_.classic) belief_.member_id = absl::StrCat("m", options_.number);
  Later();
}

template <typename Request, typename Done>
void SimConsumer::Ask(NodeNumber broker, const Request& request, int16_t version, Done done) {
  client_->calls().Call(
      broker, options_.number, request, version, absl::Seconds(4),
      [this, done = std::move(done)](const absl::StatusOr<const typename Request::Response*>& answer) {
        if (stopped_) return;
        if (answer.ok() && !(drops_replies_ && client_->random().OneIn(12))) return done(**answer);
        Succeeded(Code(ErrorCode::kNotCoordinator));
      });
}

void SimConsumer::Stop(bool gracefully) {
  stopped_ = true;
  if (gracefully && coordinator_ != 0 && options_.classic) {
    Ask(coordinator_, broker::protocol::LeaveGroupRequest{checker_->group(), belief_.member_id}, 1, [](const auto&) {});
  } else if (gracefully && coordinator_ != 0) {
    Ask(coordinator_, NewHeartbeat(options_.instance_id ? -2 : -1), 1, [](const auto&) {});
  }
  belief_ = {};
}

void SimConsumer::Later() {
  client_->After(absl::Milliseconds(client_->random().Between(10, 200)), [this] { Step(); });
}

void SimConsumer::Step() {
  if (stopped_) return;
  if (coordinator_ == 0) {
    return Ask(client_->AnyBroker(), broker::protocol::FindCoordinatorRequest{checker_->group()}, 3,
               [this](const auto& found) {
                 if (!Succeeded(found.error_code)) return;
                 coordinator_ = found.node_id;
                 Step();
               });
  }
  if (belief_.owned != assignment_ && client_->random().OneIn(2)) {
    belief_.owned = assignment_;
    owned_changed_ = true;
    checker_->Count("revocations");
  }
  if (!options_.classic) return !held_before_.empty() && client_->random().OneIn(4) ? CommitLate() : Heartbeat();
  if (send_all_ || owned_changed_) return Join();
  Ask(coordinator_,
      broker::protocol::HeartbeatRequest{checker_->group(), belief_.epoch, belief_.member_id, options_.instance_id}, 4,
      [this](const auto& answer) {
        if (Succeeded(answer.error_code)) Later();
      });
}

bool SimConsumer::Succeeded(int16_t error_code) {
  switch (const auto error = static_cast<ErrorCode>(error_code)) {
    case ErrorCode::kNone:
      return true;
    case ErrorCode::kUnknownMemberId:
    case ErrorCode::kFencedInstanceId:  // by a late request of its predecessor; the process is started again
    case ErrorCode::kIllegalGeneration:
      if (!options_.classic && checker_->Stored(belief_.member_id) != nullptr)
        checker_->Violated(belief_.member_id + " is fenced although it is a member (G6)");
      belief_ = {options_.classic ? "" : belief_.member_id};
      assignment_.clear();
      held_before_.clear();
      break;
    case ErrorCode::kNotCoordinator:
    case ErrorCode::kCoordinatorNotAvailable:
    case ErrorCode::kCoordinatorLoadInProgress:
    case ErrorCode::kGroupAuthorizationFailed:
      coordinator_ = 0;
      break;
    case ErrorCode::kUnreleasedInstanceId:
    case ErrorCode::kRebalanceInProgress:
    case ErrorCode::kMemberIdRequired:
      break;
    default:
      checker_->Violated(absl::StrCat(belief_.member_id, " got ", std::string(ErrorCodeName(error)), " (G6)"));
  }
  send_all_ = true;
  Later();
  return false;
}

void SimConsumer::Take(broker::group::Partitions assignment) {
  assignment_ = std::move(assignment);
  for (const PartitionId& partition : assignment_) {
    belief_.owned.insert(partition);
    if (!options_.tenant) {
      held_before_.emplace_back(belief_.epoch, partition);
    } else if (partition.topic == checker_->topics().topic("beta")->id) {
      checker_->Violated("the tenant was assigned a topic that it may not describe (G8)");
    } else {
      checker_->Count("partitions assigned to the tenant");
    }
  }
}

// ---- the consumer protocol ----

broker::protocol::ConsumerGroupHeartbeatRequest SimConsumer::NewHeartbeat(int32_t epoch) const {
  return {checker_->group(), belief_.member_id, epoch, options_.instance_id};
}

void SimConsumer::Heartbeat() {
  auto request = NewHeartbeat(belief_.epoch);
  if (std::exchange(owned_changed_, false) || send_all_) {
    request.topic_partitions.emplace();
    for (const PartitionId& one : belief_.owned) request.topic_partitions->push_back({one.topic, {one.partition}});
  }
  if (std::exchange(send_all_, false)) {
    request.rebalance_timeout_ms = 3000;
    request.server_assignor = options_.assignor;
    if (options_.regex) {
      request.subscribed_topic_regex = "al.*|beta";
    } else {
      request.subscribed_topic_names = std::vector<std::string>{"alpha", "beta"};
    }
  }
  Ask(coordinator_, request, 1, [this](const broker::protocol::ConsumerGroupHeartbeatResponse& answer) {
    if (!Succeeded(answer.error_code)) return;
    if (answer.member_epoch < belief_.epoch) checker_->Violated("the epoch of " + belief_.member_id + " fell (G3)");
    belief_.epoch = answer.member_epoch;
    if (answer.assignment) {
      broker::group::Partitions assignment;
      for (const auto& topic : answer.assignment->topic_partitions) {
        for (const int32_t partition : topic.partitions) assignment.insert({topic.topic_id, partition});
      }
      Take(std::move(assignment));
    }
    checker_->Check(belief_);
    Later();
  });
}

// A commit that was right when it was made.
void SimConsumer::CommitLate() {
  const auto held = held_before_[client_->random().Below(held_before_.size())];
  broker::protocol::OffsetCommitRequest request{checker_->group(), held.first, belief_.member_id};
  request.topics.emplace_back().topic_id = held.second.topic;
  request.topics[0].partitions.push_back({held.second.partition});
  // After a lost reply, a heartbeat may still be on its way.
  const bool checked = held.first < belief_.epoch && !send_all_;
  Ask(coordinator_, request, 10, [this, held, checked](const broker::protocol::OffsetCommitResponse& answer) {
    const auto error = static_cast<ErrorCode>(answer.topics.at(0).partitions.at(0).error_code);
    const broker::group::MemberRecord* const stored = checker_->Stored(belief_.member_id);
    if (error == ErrorCode::kStaleMemberEpoch) checker_->Count("commits with an older epoch refused");
    if (error == ErrorCode::kNone && checked && stored != nullptr) {
      checker_->Count("commits with an older epoch accepted");
      auto grants = stored->assigned;
      grants.insert(stored->revoking.begin(), stored->revoking.end());
      if (!grants.contains(held.second) || grants[held.second] > held.first)
        checker_->Violated(belief_.member_id + " committed for a partition that it had lost (G4)");
    }
    Later();
  });
}

// ---- the classic protocol ----

std::string SimConsumer::Subscription() const {
  std::string bytes = broker::group::EncodeSubscription({"alpha", "beta"});
  bytes[1] = 1;  // the version that adds the owned partitions
  broker::group::Grants owned;
  for (const PartitionId& partition : belief_.owned) owned[partition];
  const std::string list = EncodeAssignment(checker_->topics(), owned);
  return bytes + list.substr(2, list.size() - 6);  // without version and user data
}

void SimConsumer::Join() {
  send_all_ = owned_changed_ = false;
  const broker::protocol::JoinGroupRequest request{
      checker_->group(), 1500, 3000, belief_.member_id, options_.instance_id, "consumer", {{"sticky", Subscription()}}};
  Ask(coordinator_, request, 7, [this](const broker::protocol::JoinGroupResponse& answer) {
    if (!answer.member_id.empty()) belief_.member_id = answer.member_id;
    if (!Succeeded(answer.error_code)) return;
    belief_.epoch = answer.generation_id;
    Sync(answer);
  });
}

void SimConsumer::Sync(const broker::protocol::JoinGroupResponse& joined) {
  broker::protocol::SyncGroupRequest request{checker_->group(), belief_.epoch, belief_.member_id, options_.instance_id};
  std::map<PartitionId, size_t> owners;
  for (size_t i = 0; i < joined.members.size(); ++i) {
    const auto subscription = broker::group::DecodeSubscription(checker_->topics(), joined.members[i].metadata);
    for (const PartitionId& partition : subscription->owned) owners[partition] = i;
  }
  // In turn, but a partition that must move is first given to nobody.
  for (size_t i = 0; i < joined.members.size(); ++i) {
    broker::group::Grants share;
    size_t turn = 0;
    for (const PartitionId& partition : checker_->AllPartitions()) {
      if (turn++ % joined.members.size() == i && owners.try_emplace(partition, i).first->second == i) share[partition];
    }
    request.assignments.push_back({joined.members[i].member_id, EncodeAssignment(checker_->topics(), share)});
  }
  Ask(coordinator_, request, 4, [this](const broker::protocol::SyncGroupResponse& answer) {
    if (!Succeeded(answer.error_code)) return;
    Take(*broker::group::DecodeAssignment(checker_->topics(), answer.assignment));
    checker_->Check(belief_);
    Later();
  });
}

}  // namespace synod::sim
