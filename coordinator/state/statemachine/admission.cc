#include "coordinator/state/statemachine/admission.h"

#include <algorithm>
#include <utility>

#include "coordinator/state/statemachine/command_codec.h"

namespace synod::statemachine {
namespace {

constexpr auto kReserveParts = static_cast<int64_t>(ReserveClaim::kNone);

int64_t SizeOfTree(const State& state) {
  return static_cast<int64_t>(state.tree->data_bytes() + state.acls.memory_bytes()) +
         static_cast<int64_t>(state.tree->node_count()) * kZnodeOverheadBytes;
}

// Empty if it is unknown.
std::string AddressOf(const State& state, SessionId id) {
  const sessions::Session* const session = state.sessions.Find(id);
  if (session == nullptr) return {};
  const access::IdentitySet& identities = state.identities.Get(session->identities());
  const auto address = std::ranges::find(identities, "ip", &access::Identity::scheme);
  return address == identities.end() ? std::string() : address->id;
}

}  // namespace

bool Admission::Admit(const State& state, std::string_view command, interfaces::Shortage shortage) {
  const absl::StatusOr<Command> decoded = DecodeCommand(command);
  if (!decoded.ok()) return PeekGrowth(command) != CommandGrowth::kGrows;  // Apply says what is wrong with it
  if (!size_at_limit_) size_at_limit_ = SizeOfTree(state);
  GrowthBound bound = BoundGrowth(state, pending_, *decoded);
  if (Grows(decoded->operation) && bound.bytes >= 0) {
    if (shortage == interfaces::Shortage::kDisk) return false;
    const int64_t room = bound.bytes > 0 ? RoomAfter(state, bound) : 0;
    if (room < 0) return false;
    if (bound.bytes > 0 && bound.claim >= ReserveClaim::kLocks && !TakeLock(state, decoded->session, bound, room))
      return false;
  }
  pending_.Add(bound);
  admitted_.emplace(command, std::move(bound));
  return true;
}

int64_t Admission::ReserveBytes() const {
  return std::max(kReserveBytesMin, size_at_limit_.value_or(0) / kReserveShare);
}

// Each claim leaves a sixth of the reserve to the one before it, so that no client can keep brokers from recovering.
int64_t Admission::RoomAfter(const State& state, const GrowthBound& bound) const {
  if (bound.claim == ReserveClaim::kNone) return -1;
  const int64_t used = SizeOfTree(state) - size_at_limit_.value_or(0) + pending_.bytes();
  return ReserveBytes() * (kReserveParts - static_cast<int64_t>(bound.claim)) / kReserveParts - used - bound.bytes;
}

// The end of the locks' part serves an address only while four times what it holds stays free (L14). Its locks are
// counted anew each time, because they also go with deletions and with their sessions.
bool Admission::TakeLock(const State& state, SessionId session, const GrowthBound& bound, int64_t room) {
  LockHolder& holder = lock_holders_[AddressOf(state, session)];
  const auto locks_of = [&](SessionId id) { return state.tree->EphemeralCount(id) + pending_.EphemeralsOf(id); };
  std::erase_if(holder.sessions, [&](SessionId id) { return locks_of(id) == 0; });
  if (holder.sessions.empty()) holder.largest_lock_bytes = 0;
  int64_t held = holder.container_bytes;
  for (const SessionId id : holder.sessions) held += static_cast<int64_t>(locks_of(id)) * holder.largest_lock_bytes;
  if (bound.claim == ReserveClaim::kLocks && room < std::min(ReserveBytes() / kReserveParts * 3 / 4, 4 * held))
    return false;
  if (bound.ephemeral_owners.empty()) {
    holder.container_bytes += bound.bytes;
  } else {
    holder.sessions.insert(session);
    holder.largest_lock_bytes = std::max(holder.largest_lock_bytes, bound.bytes);
  }
  return true;
}

void Admission::Forget(std::string_view command) {
  const auto found = admitted_.lower_bound(command);  // the oldest of equal ones
  if (found == admitted_.end() || found->first != command) return;
  pending_.Remove(found->second);
  admitted_.erase(found);
}

}  // namespace synod::statemachine
