#include "coordinator/server/service/active_session.h"

#include <numeric>

namespace synod::service {

void UnconfirmedReplies::Confirm(Sequence below) {
  while (confirmed_below_ < below && !sizes_.empty()) {
    bytes_ -= sizes_.front();
    sizes_.pop_front();
    ++confirmed_below_;
  }
}

void UnconfirmedReplies::CheckInvariants() const {
  SYNOD_CHECK_EQ(bytes_, std::accumulate(sizes_.begin(), sizes_.end(), uint64_t{0}));
}

bool ResendPolicy::OnGap(Sequence sequence, Sequence last_sent) {
  if (sequence <= resent_up_to_) return false;
  resent_up_to_ = std::max(sequence, last_sent);
  return true;
}

const access::IdentitySet& CurrentIdentities(const ActiveSession& session, const statemachine::StateMachine& state) {
  if (const auto* local = std::get_if<ReadOnlySession>(&session.kind)) return local->identities;
  if (session.if_replicated()->ended()) return *session.if_replicated()->final_identities;
  const sessions::Session* stored = state.sessions().Find(session.id);
  SYNOD_CHECK(stored != nullptr);
  return state.identities().Get(stored->identities());
}

}  // namespace synod::service
