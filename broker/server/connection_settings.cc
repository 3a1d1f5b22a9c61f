#include "broker/server/connection_settings.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "broker/access/host_address.h"
#include "broker/handlers/admin/configs/process_settings.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/runtime/program/config_file.h"

namespace synod::broker::server {
namespace {

absl::Status SetAddressOverrides(const std::string& value, ConnectionSettings* settings) {
  constexpr size_t kHostNamesMax = 100;
  std::map<std::string, size_t> addresses;
  std::map<std::string, size_t> names;
  for (const std::string& item : runtime::SplitList(value)) {
    const size_t colon = item.rfind(':');
    int32_t limit = -1;
    if (colon == 0 || colon == std::string::npos || !absl::SimpleAtoi(item.substr(colon + 1), &limit) || limit < 0)
      return absl::InvalidArgumentError("must be a list of HOST:LIMIT, as in 10.0.0.1:100,10.0.0.2:0");
    const std::string host(absl::StripSuffix(absl::StripPrefix(absl::string_view(item).substr(0, colon), "["), "]"));
    const std::optional<std::string> address = access::CanonicalAddress(host);
    if (!address && limit == 0)
      return absl::InvalidArgumentError("a limit of 0 needs an IP address, because a host name may fail to resolve");
    (address ? addresses[*address] : names[host]) = static_cast<size_t>(limit);
  }
  if (names.size() > kHostNamesMax) return absl::InvalidArgumentError("has more than 100 host names: use IP addresses");
  settings->policy.overrides = std::move(addresses);
  settings->named_overrides = std::move(names);
  return absl::OkStatus();
}

}  // namespace

bool IsConnectionKey(std::string_view key) {
  const std::optional<handlers::ProcessKey> parsed = handlers::ProcessKey::Parse(key);
  return parsed && parsed->kind == handlers::ProcessKey::Kind::kLimit;
}

absl::Status ConnectionSettings::Set(const std::string& key, const std::string& value) {
  if (key == "max.connections.per.ip.overrides") return SetAddressOverrides(value, this);
  int32_t number = -1;
  if (!absl::SimpleAtoi(value, &number) || number < 0)
    return absl::InvalidArgumentError("must be a whole number from 0 to 2147483647");
  const handlers::ProcessKey parsed = handlers::ProcessKey::Parse(key).value();
  frontdoor::ConnectionPolicy::Limits& limits =
      parsed.listener.empty() ? policy.broker : policy.listeners[parsed.listener];
  if (parsed.name == "max.connection.creation.rate") {
    limits.rate = number;
  } else {
    (parsed.name == "max.connections" ? limits.connections : policy.per_address) = static_cast<size_t>(number);
  }
  return absl::OkStatus();
}

void ConnectionSettings::SetAll(const cluster::ConfigText& config) {
  for (const auto& [key, value] : config) {
    if (!IsConnectionKey(key)) continue;
    if (const absl::Status status = Set(key, value); !status.ok())
      SLOG_WARN_LIMITED("the dynamic setting {} has no effect: {}", Printable(key), std::string(status.message()));
  }
}

absl::Status ConnectionSettings::CheckSomeAddressIsAllowed() const {
  if (policy.per_address > 0 || !policy.overrides.empty() || !named_overrides.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("a limit of 0 for every address needs max.connections.per.ip.overrides");
}

}  // namespace synod::broker::server
