// An operator's expiry of a session, and what its answer promises (S11).
#include "absl/strings/str_cat.h"
#include "coordinator/server/service/admin/inspection.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {

void SimServer::ExpireSession(SessionId session) {
  using service::ExpireResult;
  truth_->BeginForcedExpiry(session);
  const auto judge = [this, session, state = state_machine()](ExpireResult result) {
    if (result == ExpireResult::kUnknown) return;
    if (result == ExpireResult::kExpired) {
      ++counts_["sessions expired by an operator"];
    } else {
      truth_->WithdrawForcedExpiry(session);
    }
    if (result != ExpireResult::kExpired && result != ExpireResult::kNoSession) return;
    const bool created_here = session < state->next_session_id();
    if (!created_here || state->sessions().Find(session) != nullptr || state->tree().EphemeralCount(session) != 0)
      truth_->Violated(absl::StrCat("session ", session.value(), " was reported as ended, but has not (S11)"));
  };
  parts_->service->inspection().Expire(session, judge);
}

}  // namespace synod::sim
