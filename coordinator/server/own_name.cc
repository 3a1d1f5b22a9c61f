#include "coordinator/server/own_name.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/time/clock.h"
#include "coordinator/base/log.h"
#include "coordinator/raft/transport/dialer.h"

namespace synod::server {

void AwaitOwnName(const ServerConfig& config, const process::NameLookUp& look_up, absl::Duration retry) {
  constexpr uint64_t kLogEvery = 10;
  const bool own_host = std::any_of(config.seeds.begin(), config.seeds.end(), [&](const node::Seed& seed) {
    const auto address = transport::SplitAddress(seed.address);
    return seed.server == config.id && address.ok() && address->first == config.client_address;
  });
  asio::error_code not_numeric;
  asio::ip::make_address(config.client_address, not_numeric);
  if (!own_host || !not_numeric) return;
  for (uint64_t attempt = 0;; ++attempt) {
    const absl::Status status = look_up(config.client_address).status();
    if (status.ok()) return;
    if (attempt % kLogEvery == 0) {
      SLOG_WARN("clientPort: cannot resolve {}: {}; retrying. If this persists, correct this server's server.N line",
                config.client_address, std::string(status.message()));
    }
    absl::SleepFor(retry);
  }
}

}  // namespace synod::server
