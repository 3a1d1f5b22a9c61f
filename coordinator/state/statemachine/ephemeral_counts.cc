#include "coordinator/state/statemachine/ephemeral_counts.h"

#include <algorithm>
#include <utility>

#include "coordinator/access/tenant_limits.h"
#include "coordinator/base/check.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {

void EphemeralCounts::Update(State& state) {
  if (limits_ != state.settings().tenant_limits) {
    limits_ = state.settings().tenant_limits;
    active_ = limits_ != nullptr && std::ranges::any_of(limits_->subjects(), [](const auto& subject) {
                return subject.second.limits[access::Resource::kEphemerals].has_value();
              });
    owners_.clear();
    by_tenant_.clear();
    changed_ = active_ ? state.tree->EphemeralOwners() : std::vector<SessionId>();
    state.tree->ReportEphemeralChanges(active_ ? &changed_ : nullptr);
  }
  for (const SessionId session : changed_) Recount(state, session);
  changed_.clear();
}

void EphemeralCounts::Recount(const State& state, SessionId session) {
  if (const auto known = owners_.find(session); known != owners_.end()) {
    for (const std::string& name : known->second.tenants) {
      const auto tenant = by_tenant_.find(name);
      tenant->second -= known->second.count;
      if (tenant->second == 0) by_tenant_.erase(tenant);
    }
    owners_.erase(known);
  }
  Owner owner{state.tree->EphemeralCount(session), {}};
  if (owner.count == 0) return;
  // The mirror may import a znode before its session, which has no identities until its client arrives.
  const sessions::Session* stored = state.sessions.Find(session);
  const IdentitySetId identities = stored == nullptr ? access::kNoIdentities : stored->identities();
  for (access::AppliedLimit& applied : limits_->For(state.identities.Get(identities), /*exempt=*/false)) {
    if (applied.resource != access::Resource::kEphemerals) continue;
    by_tenant_[applied.tenant] += owner.count;
    owner.tenants.push_back(std::move(applied.tenant));
  }
  owners_.emplace(session, std::move(owner));
}

bool EphemeralCounts::AtLimit(const access::IdentitySet& identities, bool exempt) const {
  return active_ && std::ranges::any_of(limits_->For(identities, exempt), [this](const access::AppliedLimit& applied) {
           return applied.resource == access::Resource::kEphemerals && Of(applied.tenant) >= applied.limit;
         });
}

uint64_t EphemeralCounts::Of(std::string_view tenant) const {
  const auto found = by_tenant_.find(tenant);
  return found == by_tenant_.end() ? 0 : found->second;
}

void EphemeralCounts::CheckInvariants(const State& state) const {
  if (!active_) return;
  EphemeralCounts fresh;
  fresh.limits_ = limits_;
  for (const SessionId session : state.tree->EphemeralOwners()) fresh.Recount(state, session);
  SYNOD_CHECK(fresh.by_tenant_ == by_tenant_) << "the tenants' counts of ephemeral znodes are wrong";
}

}  // namespace synod::statemachine
