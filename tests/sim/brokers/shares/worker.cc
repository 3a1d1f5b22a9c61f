#include "tests/sim/brokers/shares/worker.h"

#include <algorithm>
#include <type_traits>

#include "absl/strings/str_cat.h"

namespace synod::sim {
namespace {

using broker::ErrorCode;
using broker::protocol::ShareAcknowledgeRequest;
using broker::protocol::ShareFetchRequest;
using broker::protocol::ShareGroupHeartbeatRequest;
using broker::protocol::ShareGroupHeartbeatResponse;

constexpr absl::Duration kShareRequestTimeout = absl::Seconds(2);
constexpr size_t kPoisonOneIn = 100;

template <typename Request>
auto& EntryOf(const broker::group::PartitionId& id, Request* request) {
  if (request->topics.empty() || request->topics.back().topic_id != id.topic) request->topics.push_back({id.topic});
  auto& partitions = request->topics.back().partitions;
  if (partitions.empty() || partitions.back().partition_index != id.partition) partitions.push_back({id.partition});
  return partitions.back();
}

template <typename Response>
ErrorCode AcknowledgeError(const Response& response, const broker::group::PartitionId& id) {
  for (const auto& topic : response.responses) {
    for (const auto& line : topic.partitions) {
      if (topic.topic_id != id.topic || line.partition_index != id.partition) continue;
      if constexpr (std::is_same_v<Response, broker::protocol::ShareFetchResponse>) {
        return static_cast<ErrorCode>(line.acknowledge_error_code);
      } else {
        return static_cast<ErrorCode>(line.error_code);
      }
    }
  }
  return ErrorCode::kUnknownServerError;
}

}  // namespace

ShareWorker::ShareWorker(KafkaClient* client, const ClusterJudge* cluster, ShareChecker* checker, int lane)
    : client_(client), cluster_(cluster), checker_(checker), lane_(lane), id_(absl::StrCat("worker-", lane)) {
  Heartbeat();
}

void ShareWorker::Stop(bool gracefully) {
  stopped_ = true;
  leaders_.clear();
  if (gracefully && coordinator_ != 0) {
    client_->calls().Call(coordinator_, lane_ + 1, ShareGroupHeartbeatRequest{checker_->plan().name, id_, -1}, 1,
                          kShareRequestTimeout, [](const auto&) {});
  }
  for (const auto& [broker, session] : sessions_) {
    if (!gracefully) EndSession(broker);
    if (!session.busy) Later(broker, absl::ZeroDuration());
  }
}

// ---- the group ----

void ShareWorker::Heartbeat() {
  if (stopped_) return;
  FindLeaders();
  const auto again = [this] { client_->After(absl::Milliseconds(200), [this] { Heartbeat(); }); };
  if (coordinator_ == 0) {
    return client_->calls().Call(client_->AnyBroker(), lane_ + 1,
                                 broker::protocol::FindCoordinatorRequest{checker_->plan().name}, 3,
                                 kShareRequestTimeout, [this, again](const auto& found) {
                                   if (!found.ok() || (*found)->error_code != 0) return again();
                                   coordinator_ = (*found)->node_id;
                                   Heartbeat();
                                 });
  }
  ShareGroupHeartbeatRequest request{checker_->plan().name, id_, epoch_};
  if (epoch_ == 0) request.subscribed_topic_names = checker_->plan().topics;
  client_->calls().Call(coordinator_, lane_ + 1, request, 1, kShareRequestTimeout, [this, again](const auto& answer) {
    again();
    if (answer.ok() && !stopped_) return OnHeartbeat(**answer);
    coordinator_ = 0;
  });
}

void ShareWorker::OnHeartbeat(const ShareGroupHeartbeatResponse& answer) {
  switch (const auto error = static_cast<ErrorCode>(answer.error_code)) {
    case ErrorCode::kNone:
      break;
    case ErrorCode::kUnknownMemberId:
    case ErrorCode::kFencedMemberEpoch:
      epoch_ = 0;
      return leaders_.clear();
    case ErrorCode::kNotCoordinator:
    case ErrorCode::kCoordinatorNotAvailable:
    case ErrorCode::kCoordinatorLoadInProgress:
    case ErrorCode::kUnsupportedVersion:  // until the controller has enabled the feature in a restored ensemble
      coordinator_ = 0;
      return;
    default:
      return checker_->Violated(absl::StrCat(id_, " got ", std::string(ErrorCodeName(error))));
  }
  epoch_ = answer.member_epoch;
  if (!answer.assignment) return;
  leaders_.clear();
  for (const auto& topic : answer.assignment->topic_partitions) {
    for (const int32_t partition : topic.partitions) leaders_[{topic.topic_id, partition}];
  }
  FindLeaders();
}

// Instead of Metadata requests. It is slow to notice a change, so that former leaders get requests too.
void ShareWorker::FindLeaders() {
  for (auto& [id, leader] : leaders_) {
    const auto state = cluster_->states().states().find(checker_->NameOf(id));
    if (state != cluster_->states().states().end() && (leader <= 0 || !Sometimes(2)))
      leader = state->second.leader.value();
    if (leader > 0 && !sessions_[leader].busy) Later(leader, absl::ZeroDuration());
  }
}

// ---- sessions ----

void ShareWorker::Later(NodeNumber broker, absl::Duration delay) {
  sessions_[broker].busy = true;
  client_->After(delay, [this, broker] { Step(broker); });
}

void ShareWorker::EndSession(NodeNumber broker) {
  checker_->OnSessionEnded(broker);
  Session& session = sessions_[broker];
  session = {.busy = session.busy};
  client_->calls().Close(broker, lane_);
}

void ShareWorker::Step(NodeNumber broker) {
  Session& session = sessions_[broker];
  broker::group::Partitions wanted;
  for (const auto& [id, leader] : leaders_) {
    if (leader == broker) wanted.insert(id);
  }
  if (wanted.empty() && session.epoch == 0) {
    session.busy = false;
  } else if (wanted.empty()) {
    checker_->OnSessionEnded(broker);
    session.epoch = -1;
    Send(broker, ShareAcknowledgeRequest(), Sometimes(2) ? Decisions() : Decide(&session, /*renews=*/false));
  } else if (!session.held.empty() && Sometimes(4)) {
    ShareAcknowledgeRequest request;
    request.is_renew_ack = Sometimes(2);
    Send(broker, request, Decide(&session, request.is_renew_ack));
  } else {
    Fetch(broker, wanted);
  }
}

void ShareWorker::Fetch(NodeNumber broker, const broker::group::Partitions& wanted) {
  Session& session = sessions_[broker];
  Random& random = client_->random();
  ShareFetchRequest request;
  request.max_wait_ms = 300;
  request.max_bytes = Sometimes(4) ? static_cast<int32_t>(random.Between(1, 3000)) : 1 << 20;
  request.max_records = Sometimes(2) ? static_cast<int32_t>(random.Between(1, 20)) : 200;
  request.share_acquire_mode = random.OneIn(2) ? 1 : 0;
  // Naming a partition in order to acknowledge adds it too.
  broker::group::Partitions known = session.added;
  for (const LentRecord& lent : session.held) known.insert(lent.id);
  for (const PartitionId& id : known) {
    if (!wanted.contains(id)) request.forgotten_topics_data.push_back({id.topic, {id.partition}});
  }
  for (const PartitionId& id : wanted) {
    if (!session.added.contains(id)) EntryOf(id, &request);
  }
  session.added = wanted;
  Send(broker, std::move(request), Decide(&session, /*renews=*/false));
  if (Sometimes(150)) client_->After(absl::Microseconds(random.Below(10'000)), [this, broker] { EndSession(broker); });
}

ShareWorker::Decisions ShareWorker::Decide(Session* session, bool renews) {
  Decisions decisions;
  const bool releases_all = Sometimes(20);
  for (const LentRecord& lent : std::exchange(session->held, {})) {
    AckType type = client_->random().OneIn(20) ? AckType::kReject : AckType::kAccept;
    if (lent.content % kPoisonOneIn == 0 || releases_all || Sometimes(50)) type = AckType::kRelease;
    if (lent.content == 0) type = AckType::kGap;
    if (renews && Sometimes(2)) {
      type = AckType::kRenew;
      session->held.push_back(lent);
    }
    decisions.emplace_back(lent, type);
  }
  return decisions;
}

template <typename Request>
void ShareWorker::Send(NodeNumber broker, Request request, const Decisions& decisions) {
  request.group_id = checker_->plan().name;
  request.member_id = id_;
  request.share_session_epoch = sessions_[broker].epoch++;
  for (const auto& [lent, type] : decisions) {
    checker_->OnAcknowledging(lent, type);
    auto& batches = EntryOf(lent.id, &request).acknowledgement_batches;
    if (batches.empty() || batches.back().last_offset + 1 != lent.offset) batches.push_back({lent.offset});
    batches.back().last_offset = lent.offset;
    batches.back().acknowledge_types.push_back(static_cast<int8_t>(type));
  }
  const ShareChecker::Sent sent{broker, client_->now()};
  const bool closes = request.share_session_epoch < 0;
  client_->calls().Call(broker, lane_, request, 2, kShareRequestTimeout, [=, this](const auto& answer) {
    if (answer.ok() && static_cast<ErrorCode>((*answer)->error_code) == ErrorCode::kInvalidRequest)
      checker_->Violated(id_ + " was refused: " + (*answer)->error_message.value_or(""));
    if (!answer.ok() || (*answer)->error_code != 0) {
      checker_->Count("share sessions lost");
      EndSession(broker);
      return Later(broker, absl::Milliseconds(100));
    }
    checker_->OnAnswered(sent);
    lock_duration_ = absl::Milliseconds((*answer)->acquisition_lock_timeout_ms);
    for (const auto& [lent, type] : decisions)
      checker_->OnAcknowledged(sent, lent, type, AcknowledgeError(**answer, lent.id));
    if constexpr (std::is_same_v<Request, ShareFetchRequest>) Take(sent, **answer);
    if (closes) EndSession(broker);
    const bool stalls = !sessions_[broker].held.empty() && Sometimes(25);
    Later(broker, stalls ? lock_duration_ * 3 / 2 : absl::Milliseconds(client_->random().Between(1, calm_ ? 10 : 150)));
  });
}

void ShareWorker::Take(const ShareChecker::Sent& sent, const broker::protocol::ShareFetchResponse& answer) {
  for (const auto& topic : answer.responses) {
    for (const auto& line : topic.partitions) {
      const PartitionId id{topic.topic_id, line.partition_index};
      std::map<int64_t, size_t> contents = checker_->OnBatches(id, line.records.value_or(""));
      for (const auto& range : line.acquired_records) {
        for (int64_t offset = range.first_offset; offset <= range.last_offset; ++offset) {
          sessions_[sent.broker].held.push_back({id, offset, range.delivery_count, contents[offset]});
          checker_->OnDelivered(sent, sessions_[sent.broker].held.back());
        }
      }
    }
  }
}

}  // namespace synod::sim
