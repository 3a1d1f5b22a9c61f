#include "tests/sim/sim_limits.h"

#include <optional>
#include <string>

#include "coordinator/server/service/tenants/tenant_table.h"

namespace synod::sim {

void SimLimits::Begin() {
  if (plan_->Strikes(kLimitsFault)) Next();
}

// The first limit may stay for longer than a session's timeout.
void SimLimits::Next() {
  world_->At(absl::Milliseconds(dice_.Between(100, 500)), [this] {
    Next();
    SimServer& server = *cast_->servers[dice_.Below(cast_->servers.size())];
    if (!server.endpoint()) return;
    const bool limited = server.endpoint()->service->tenants().active();
    if (ended_ && limited) Send(server, {{std::string(access::kDefaultSubject)}, {}, {{true, true, true, true, true}}});
    if (!ended_ && (!limited || dice_.OneIn(15))) Send(server, DrawChange());
  });
}

access::LimitChange SimLimits::DrawChange() {
  access::LimitChange change{{std::string(access::kDefaultSubject)}};
  const bool bytes = dice_.OneIn(2);
  const access::Resource resource = bytes ? access::Resource::kWriteBytes : access::Resource::kRequests;
  change.set[resource] = dice_.OneIn(2) ? dice_.Between(1, 5) : dice_.Between(20, bytes ? 5'000 : 300);
  return change;
}

void SimLimits::Send(SimServer& server, const access::LimitChange& change) {
  const Endpoint endpoint = *server.endpoint();
  endpoint.loop->Post([service = endpoint.service, change, counts = counts_] {
    for (const access::Resource resource : access::kResources) {
      if (access::IsRate(resource) && service->tenants().total_hits()[resource] != 0) ++(*counts)["rates that delayed"];
    }
    service->ChangeLimits(
        change, [counts](const absl::Status& status) { (*counts)["changes of limits"] += status.ok() ? 1 : 0; });
  });
}

}  // namespace synod::sim
