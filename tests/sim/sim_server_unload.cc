// A server that frees its tree to receive a snapshot (D9).
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {

void SimServer::OnStateReplaced() {
  const LogIndex applied = parts_->state_machine->applied_index();
  if (parts_->state_machine->loaded()) {
    if (applied == std::exchange(unloaded_at_, LogIndex(0)) && applied != LogIndex(0)) {
      ++counts_["trees reloaded"];
    } else {
      installed_ = true;
    }
    return;
  }
  unloaded_at_ = applied;
  ++counts_["trees unloaded"];
  on_moment_(this, Moment::kUnload);
  parts_->loop->Post([this] {
    const service::ServerStatus status = parts_->service->Status();
    if (status.unloaded && (status.ready || status.read_only || status.refusal.empty()))
      truth_->Violated(absl::StrCat("server ", id_.value(), " is open to clients without a tree (D9)"));
  });
}

}  // namespace synod::sim
