#include "coordinator/cli/ensemble/ensemble_witness.h"

#include <unistd.h>

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/state/statemachine/clock_floor.h"

namespace synod::cli {
namespace {

bool IsThisHost(const std::string& address) {
  char own[256] = {};
  gethostname(own, sizeof own - 1);
  const auto label = [](std::string_view name) { return name.substr(0, name.find_first_of(".:")); };
  return address.starts_with("127.") || address.starts_with("[::1]") || label(address) == "localhost" ||
         label(address) == label(own);
}

}  // namespace

Testimony AskWitnesses(client::EnsembleClient* ensemble, const stores::ObjectStore& store) {
  // The clocks are read for the moment before the call, because a server that is down delays only its end.
  const absl::Time asked = absl::FromUnixMillis(SystemClock().WallMillis());
  Testimony testimony{absl::UnavailableError("no coordinator is ready"), {{"this host", absl::ToUnixMillis(asked)}}};
  const std::optional<int64_t> store_ms = store.WallMillis();
  const auto replies = ensemble == nullptr ? std::vector<absl::StatusOr<v1::StatusReply>>() : ensemble->StatusOfAll();
  for (size_t i = 0; i < replies.size(); ++i) {
    const std::string server = "coordinator " + ensemble->addresses()[i];
    if (!replies[i].ok()) {
      if (!testimony.history.ok())
        testimony.history =
            absl::Status(replies[i].status().code(), absl::StrCat(server, ": ", replies[i].status().message()));
      continue;
    }
    const v1::StatusReply& reply = *replies[i];
    // A coordinator on this host cannot confirm the host's clock, because it reads the same one.
    const bool echoes = IsThisHost(ensemble->addresses()[i]) &&
                        absl::AbsDuration(absl::FromUnixMillis(reply.time_ms()) - asked) < stores::kClockTolerance;
    if (reply.time_ms() != 0 && !echoes) testimony.clocks.push_back({server, reply.time_ms()});
    if (!reply.ready() || testimony.history.ok()) continue;
    const int64_t floor = reply.history_floor();
    testimony.history = stores::History{
        .lineage = reply.lineage_id().empty() ? reply.ensemble_id() : reply.lineage_id(),
        .ensemble = reply.ensemble_id(),
        .founded_ms = floor == 0 ? 0 : statemachine::kFloorEpochMs + floor / statemachine::kFloorZxidsPerMs,
        .running_ms = static_cast<int64_t>(reply.uptime_ms())};
  }
  if (store_ms.has_value()) testimony.clocks.push_back({"the store", *store_ms});
  return testimony;
}

}  // namespace synod::cli
