#include "broker/replication/fetcher.h"

#include <algorithm>
#include <string>

#include "broker/replication/follower.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kFirstBackOff = absl::Milliseconds(20);
constexpr absl::Duration kLastBackOff = absl::Seconds(1);
// Before a refused partition is asked for again.
constexpr absl::Duration kPause = absl::Milliseconds(100);
// The same when the records could not be stored: each attempt transfers them again.
constexpr absl::Duration kNoRoomPause = absl::Seconds(1);
// Two requests go over two connections. The first is surely there when the second comes so much later.
constexpr absl::Duration kOvertakingGap = absl::Milliseconds(10);
constexpr absl::Duration kSyncWait = absl::Milliseconds(200);
constexpr absl::Duration kAnswerTimeout = absl::Seconds(5);  // beyond the time that the leader may wait

}  // namespace

Fetcher::Fetcher(const Parts& parts, BrokerId leader, int64_t czxid)
    : parts_(parts), leader_(leader), czxid_(czxid), failures_(leader, parts.events), back_off_(kFirstBackOff) {}

void Fetcher::Add(Partition* partition) {
  const Key key = KeyOf(*partition);
  to_forget_.erase(key);
  Followed& followed = followed_[key];
  followed.partition = partition;
  TellWhenSynced(key, &followed);
}

void Fetcher::Remove(Partition* partition) {
  const Key key = KeyOf(*partition);
  auto found = followed_.find(key);
  if (found == followed_.end()) return;
  if (found->second.in_session) to_forget_.insert(key);
  Enter(key, &found->second, Phase::kPaused);
  followed_.erase(found);
  failures_.Forget(key);
}

void Fetcher::Enter(const Key& key, Followed* followed, Phase phase) {
  if (followed->phase == Phase::kToTell) to_tell_.erase(key);
  if (followed->phase == Phase::kSyncing && --syncing_ == 0) SendSoon();
  followed->phase = phase;
  followed->turn = ++turns_;
  if (phase == Phase::kSyncing && syncing_++ == 0) syncing_since_ = parts_.clock->Monotonic();
  if (phase == Phase::kToTell) {
    to_tell_.insert(key);
    SendSoon();
  }
}

void Fetcher::TellWhenSynced(const Key& key, Followed* followed) {
  if (followed->partition->IsSynced()) {
    followed->reserved = 0;
    if (!parts_.throttle->Limits(followed->partition->name(), parts_.options->id))
      return Enter(key, followed, Phase::kToTell);
    if (throttled_.empty() && TellWithinAllowance(key, followed)) return;
    Enter(key, followed, Phase::kPaused);
    if (throttled_.empty()) ReleaseThrottledLater();
    throttled_.emplace_back(key, followed->turn);
    return;
  }
  Enter(key, followed, Phase::kSyncing);
  const auto find = [this, key, turn = followed->turn] {
    const auto found = followed_.find(key);
    return found != followed_.end() && found->second.turn == turn ? &found->second : nullptr;
  };
  followed->partition->Sync(scope_.Bind([this, key, find] {
    Followed* const synced = find();
    if (synced == nullptr) return;
    if (synced->partition->IsSynced() || !synced->partition->log()->checkpoint_due())
      return TellWhenSynced(key, synced);
    // The checkpoint that confirms a gap did not fit (B33). The other partitions do not wait for it.
    Enter(key, synced, Phase::kPaused);
    parts_.deadlines->After(kNoRoomPause, scope_.Bind([this, key, turn = synced->turn] {
      const auto found = followed_.find(key);
      if (found != followed_.end() && found->second.turn == turn) TellWhenSynced(key, &found->second);
    }));
  }));
}

// ---- throttling ----

// The bytes are charged before they arrive: otherwise every waiting partition would ask for the same allowance.
bool Fetcher::TellWithinAllowance(const Key& key, Followed* followed) {
  const auto allowance = static_cast<int32_t>(parts_.throttle->Allowance());
  if (allowance == 0) return false;
  followed->reserved = std::min(allowance, std::max(parts_.options->replica_fetch_response_max_bytes, 1));
  parts_.throttle->Charge(followed->reserved);
  Enter(key, followed, Phase::kToTell);
  return true;
}

void Fetcher::ReleaseThrottledLater() {
  parts_.deadlines->After(parts_.throttle->Delay(), scope_.Bind([this] { ReleaseThrottled(); }));
}

void Fetcher::ReleaseThrottled() {
  for (const auto& [key, turn] : std::exchange(throttled_, {})) {
    const auto found = followed_.find(key);
    if (found == followed_.end() || found->second.turn != turn) continue;
    if (!parts_.throttle->Limits(found->second.partition->name(), parts_.options->id)) {
      Enter(key, &found->second, Phase::kToTell);
    } else if (!throttled_.empty() || !TellWithinAllowance(key, &found->second)) {
      throttled_.emplace_back(key, turn);
    }
  }
  if (!throttled_.empty()) ReleaseThrottledLater();
}

// ---- sending ----

// Once for all that one turn of the loop brings.
void Fetcher::SendSoon() {
  if (std::exchange(sending_soon_, true)) return;
  parts_.loop->Post(scope_.Bind([this] {
    sending_soon_ = false;
    MaybeSend();
  }));
}

void Fetcher::MaybeSend() {
  // What came together is synced together, and then told at once.
  if (followed_.empty()) return;
  if (syncing_ > 0) return LimitSyncWait();
  const absl::Duration now = parts_.clock->Monotonic();
  absl::Duration earliest = not_before_;
  if (in_flight_ > 0) {
    if (to_tell_.empty() || in_flight_ > 1 || session_epoch_ == 0 || session_id_ == 0) return;
    earliest = std::max(earliest, sent_at_ + kOvertakingGap);
  }
  if (now >= earliest) return Send();
  parts_.deadlines->Cancel(wake_);
  wake_ = parts_.deadlines->After(earliest - now, scope_.Bind([this] { SendSoon(); }));
}

// A slow disk must not hold up the partitions of the other log directories (B23).
void Fetcher::LimitSyncWait() {
  const absl::Duration left = syncing_since_ + kSyncWait - parts_.clock->Monotonic();
  if (left <= absl::ZeroDuration()) {
    for (auto& [key, followed] : followed_) {
      if (followed.phase == Phase::kSyncing) followed.phase = Phase::kPaused;  // the same turn: its sync still tells it
    }
    syncing_ = 0;
    return SendSoon();
  }
  if (std::exchange(limiting_sync_wait_, true)) return;
  parts_.deadlines->After(left, scope_.Bind([this] {
    limiting_sync_wait_ = false;
    SendSoon();
  }));
}

void Fetcher::Send() {
  const protocol::FetchRequest request = BuildRequest();
  const uint64_t number = requests_;
  ++in_flight_;
  sent_at_ = parts_.clock->Monotonic();
  session_epoch_ = session_epoch_ == INT32_MAX ? 1 : session_epoch_ + 1;
  parts_.source->Fetch(leader_, request, parts_.options->replica_fetch_wait_max + kAnswerTimeout,
                       scope_.Bind([this, number, session = session_](protocol::PeerClient::Answer answer) {
                         OnAnswer(number, session, answer);
                       }));
}

protocol::FetchRequest Fetcher::BuildRequest() {
  const BrokerOptions& options = *parts_.options;
  protocol::FetchRequest request;
  request.replica_state = protocol::FetchRequest::ReplicaState();  // clang rejects emplace() here
  request.replica_state->replica_id = options.id.value();
  request.replica_state->replica_epoch = czxid_;
  request.max_wait_ms = static_cast<int32_t>(absl::ToInt64Milliseconds(options.replica_fetch_wait_max));
  request.min_bytes = 1;
  request.knows_transactions = true;
  request.serves_consumers = options.rack_aware_fetch && !options.rack.empty();
  request.max_bytes = options.replica_fetch_response_max_bytes;
  request.session_id = session_id_;
  request.session_epoch = session_epoch_;
  // A few busy partitions may share what many would.
  const auto share = options.replica_fetch_response_max_bytes / static_cast<int32_t>(followed_.size());
  ++requests_;
  for (const Key& key : to_tell_) {
    Followed& followed = followed_[key];
    if (request.topics.empty() || request.topics.back().topic_id != key.first) {
      request.topics.emplace_back().topic_id = key.first;
    }
    request.topics.back().partitions.push_back(followed.partition->follower().NextFetch());
    request.topics.back().partitions.back().partition_max_bytes =
        followed.reserved > 0 ? followed.reserved : std::max(options.replica_fetch_max_bytes, share);
    followed.phase = Phase::kTold;
    followed.turn = ++turns_;
    followed.told_in = requests_;
    followed.in_session = true;
  }
  to_tell_.clear();
  for (const Key& key : to_forget_) {
    auto& forgotten = request.forgotten_topics_data;
    if (forgotten.empty() || forgotten.back().topic_id != key.first) forgotten.emplace_back().topic_id = key.first;
    forgotten.back().partitions.push_back(key.second);
  }
  to_forget_.clear();
  return request;
}

// ---- answers ----

void Fetcher::OnAnswer(uint64_t number, uint64_t session, const protocol::PeerClient::Answer& answer) {
  if (session != session_) return;
  --in_flight_;
  if (!answer.ok()) return OnRequestFailed(std::string(answer.status().message()));
  const protocol::FetchResponse& response = *answer->response;
  if (response.error_code != 0) {
    return OnRequestFailed(std::string(ErrorCodeName(static_cast<ErrorCode>(response.error_code))));
  }
  failures_.OnRequestSucceeded();
  back_off_ = kFirstBackOff;
  session_id_ = response.session_id;
  TakeAll(number, *answer);
  // An incremental response omits a partition without records, so no error is the only sign of recovery.
  failures_.EndPartitionFailures([&](const Key& key) {
    const Followed& followed = followed_.at(key);
    return followed.phase == Phase::kTold && followed.told_in <= number;
  });
  if (session_id_ == 0) BeginSession();
  SendSoon();
}

void Fetcher::OnRequestFailed(const std::string& error) {
  if (!followed_.empty())
    failures_.OnRequestFailed(error, followed_.size(), followed_.begin()->second.partition->name());
  BeginSession();
  BackOff();
}

void Fetcher::TakeAll(uint64_t number, const protocol::Fetched& answer) {
  for (const auto& topic : answer.response->responses) {
    for (const auto& partition : topic.partitions) {
      const Key key{topic.topic_id, partition.partition_index};
      auto found = followed_.find(key);
      if (found == followed_.end()) continue;
      Followed& followed = found->second;
      if (followed.phase != Phase::kTold || followed.told_in > number) continue;
      const Taken taken = followed.partition->follower().Take(partition, answer.buffer);
      if (partition.error_code == 0) {
        failures_.OnPartitionSucceeded(key);
      } else if (taken == Taken::kRefused) {
        failures_.OnPartitionFailed(key, followed.partition->name(), static_cast<ErrorCode>(partition.error_code));
      }
      if (taken != Taken::kNothing && followed.reserved > 0) {
        const auto received = static_cast<int64_t>(partition.records.value_or("").size());
        parts_.throttle->Charge(received - std::exchange(followed.reserved, 0));
      }
      const absl::Duration pause = taken == Taken::kNoRoom ? kNoRoomPause : kPause;
      switch (taken) {
        case Taken::kNothing:
          break;
        case Taken::kAppended:
        case Taken::kMoved:
          TellWhenSynced(key, &followed);
          break;
        case Taken::kRefused:
        case Taken::kNoRoom:
          Enter(key, &followed, Phase::kPaused);
          parts_.deadlines->After(pause, scope_.Bind([this, key, turn = followed.turn] {
            auto paused = followed_.find(key);
            if (paused != followed_.end() && paused->second.turn == turn) TellWhenSynced(key, &paused->second);
          }));
          break;
      }
    }
  }
}

// The leader is told of everything anew.
void Fetcher::BeginSession() {
  ++session_;
  session_id_ = 0;
  session_epoch_ = 0;
  in_flight_ = 0;
  to_forget_.clear();
  for (auto& [key, followed] : followed_) {
    followed.in_session = false;
    if (followed.phase == Phase::kTold) Enter(key, &followed, Phase::kToTell);
  }
}

void Fetcher::BackOff() {
  not_before_ = parts_.clock->Monotonic() + back_off_;
  back_off_ = std::min(2 * back_off_, kLastBackOff);
  SendSoon();
}

}  // namespace synod::broker::replication
