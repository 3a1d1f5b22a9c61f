// How many ephemeral znodes each tenant has in the ensemble (L15).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/access/acl.h"
#include "coordinator/base/ids.h"

namespace synod::access {
class TenantLimits;
}

namespace synod::statemachine {

struct State;

// In the header of a session's command: the session's server found it to be a broker's or an administrator's. Servers
// may disagree on who is an administrator, so the verdict travels in the log.
inline access::Identity ExemptMark() { return {"exempt", ""}; }

// An index of the state that is neither stored nor part of the digest, and is kept only while a limit on ephemeral
// znodes exists. A session's znodes count for the tenants of its current identities, whether it is exempt or not.
// Invariant: after Update, the counts equal those computed from scratch.
class EphemeralCounts {
 public:
  EphemeralCounts() = default;
  EphemeralCounts(const EphemeralCounts&) = delete;
  EphemeralCounts& operator=(const EphemeralCounts&) = delete;

  // Follows what has changed in `state`, which must own this object.
  void Update(State& state);
  // The tree reports its own changes.
  void OnIdentitiesChanged(SessionId session) {
    if (active_) changed_.push_back(session);
  }

  // Whether a tenant of a client with these identities has no room for one more.
  bool AtLimit(const access::IdentitySet& identities, bool exempt) const;
  uint64_t Of(std::string_view tenant) const;

  // Requires that nothing has changed since Update.
  void CheckInvariants(const State& state) const;

 private:
  struct Owner {
    uint64_t count = 0;
    std::vector<std::string> tenants;
  };

  void Recount(const State& state, SessionId session);

  std::shared_ptr<const access::TenantLimits> limits_;  // by which it has counted
  bool active_ = false;                                 // they limit ephemeral znodes
  std::vector<SessionId> changed_;
  std::map<SessionId, Owner> owners_;
  std::map<std::string, uint64_t, std::less<>> by_tenant_;  // no entry is 0
};

}  // namespace synod::statemachine
