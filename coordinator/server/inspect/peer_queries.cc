#include "coordinator/server/inspect/peer_queries.h"

#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"

namespace synod::inspect {
namespace {

constexpr absl::Duration kCacheTime = absl::Milliseconds(250);
constexpr absl::Duration kSilentTime = absl::Seconds(3);
constexpr absl::Duration kStallGrace = absl::Milliseconds(200);
constexpr size_t kRoundsMax = 32;
constexpr size_t kCallersPerRoundMax = 256;

bool HasArguments(const v1::PeerQuery& query) { return query.has_sessions() || query.has_watchers(); }

absl::Status TooManyCalls() {
  return absl::ResourceExhaustedError("too many calls are waiting for the other servers; try again");
}

absl::Status Stopping() { return absl::UnavailableError("the server is shutting down; ask another server"); }

}  // namespace

// Ids start from the time, so that a late answer to an earlier process matches no round.
PeerQueries::PeerQueries(Dependencies deps)
    : deps_(std::move(deps)), next_id_(static_cast<uint64_t>(deps_.clock->WallMillis()) << 10) {}

void PeerQueries::Ask(const v1::PeerQuery& query, Callback done) {
  if (stopped_) return done(Stopping());
  const absl::Duration now = deps_.clock->Monotonic();
  std::string key = query.SerializeAsString();
  if (const auto cached = cache_.find(key); cached != cache_.end() && now < cached->second.until) {
    const std::shared_ptr<const Answers> answers = cached->second.answers;
    return done(answers.get());
  }
  for (auto& [id, round] : rounds_) {
    if (round.key != key) continue;
    if (round.callers.size() >= kCallersPerRoundMax) return done(TooManyCalls());
    return round.callers.push_back(std::move(done));
  }
  // The other kinds are few, and the overview must not be crowded out.
  if (HasArguments(query) && rounds_.size() >= kRoundsMax) return done(TooManyCalls());

  const uint64_t id = next_id_++;
  Round& round = rounds_[id];
  round.key = std::move(key);
  round.query = query;
  round.answers.asked_at = now;
  round.callers.push_back(std::move(done));
  for (const uint32_t server : deps_.servers()) {
    if (server != deps_.self) SendQuery(id, server, &round);
  }
  if (round.awaited.empty()) return Finish(id);
  FinishAfter(id, kDeadline, true);
}

void PeerQueries::SendQuery(uint64_t id, uint32_t server, Round* round) {
  if (const auto silent = silent_until_.find(server); silent != silent_until_.end()) {
    if (round->answers.asked_at < silent->second) {
      round->answers.missing[server] = Absence::kSilent;
      return;
    }
    silent_until_.erase(silent);
  }
  v1::PeerInspection message;
  message.set_id(id);
  *message.mutable_query() = round->query;
  deps_.adapt(server, message.mutable_query());
  const absl::Status sent = deps_.send(ServerWithNumber(server), message.SerializeAsString());
  if (sent.ok()) {
    round->awaited.insert(server);
  } else {
    round->answers.missing[server] = absl::IsUnimplemented(sent) ? Absence::kUnsupported : Absence::kDisconnected;
  }
}

void PeerQueries::FinishAfter(uint64_t id, absl::Duration delay, bool may_extend) {
  const auto expire = [this, id, may_extend, due = deps_.clock->Monotonic() + delay] {
    // After a stall of this server, the answers may still be unread in its sockets.
    if (may_extend && deps_.clock->Monotonic() - due > kStallGrace) return FinishAfter(id, kStallGrace, false);
    Finish(id);
  };
  deps_.loop->PostAfter(delay, scope_.Bind(expire));
}

void PeerQueries::Finish(uint64_t id) {
  auto node = rounds_.extract(id);
  if (node.empty()) return;
  Round& round = node.mapped();
  const absl::Duration now = deps_.clock->Monotonic();
  for (const uint32_t server : round.awaited) {
    round.answers.missing[server] = Absence::kSilent;
    silent_until_[server] = now + kSilentTime;
  }
  // Last, so that it shows what this server has learned while it waited.
  round.answers.received[deps_.self] = {deps_.answer(round.query), now};
  const auto answers = std::make_shared<const Answers>(std::move(round.answers));
  if (!HasArguments(round.query)) cache_[round.key] = {now + kCacheTime, answers};
  for (Callback& caller : round.callers) caller(answers.get());
}

void PeerQueries::OnMessage(ServerId from, std::string_view bytes) {
  const uint32_t server = ServerNumber(from);
  v1::PeerInspection message;
  if (stopped_) return;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    SLOG_WARN_LIMITED("ignoring a malformed inspection message of {} bytes from server {}", bytes.size(), server);
    return;
  }
  silent_until_.erase(server);
  if (message.has_query()) {
    v1::PeerInspection reply;
    reply.set_id(message.id());
    *reply.mutable_answer() = deps_.answer(message.query());
    deps_.send(from, reply.SerializeAsString()).IgnoreError();  // the asker then lists this server as missing
    return;
  }
  const auto found = rounds_.find(message.id());
  if (!message.has_answer() || found == rounds_.end() || found->second.awaited.erase(server) == 0) return;
  Round& round = found->second;
  // A query and its answer have the same field number.
  if (static_cast<int>(message.answer().kind_case()) == static_cast<int>(round.query.kind_case())) {
    round.answers.received[server] = {std::move(*message.mutable_answer()), deps_.clock->Monotonic()};
  } else {
    round.answers.missing[server] = Absence::kUnsupported;
  }
  if (round.awaited.empty()) Finish(message.id());
}

void PeerQueries::Stop() {
  stopped_ = true;
  for (auto& [id, round] : std::exchange(rounds_, {})) {
    for (Callback& caller : round.callers) caller(Stopping());
  }
}

}  // namespace synod::inspect
