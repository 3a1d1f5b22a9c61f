#include "broker/server/dynamic_settings.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/access/host_address.h"
#include "broker/server/static_settings.h"
#include "broker/users/quota_keys.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::broker::server {
namespace {

constexpr size_t kPreparationsMax = 100;

std::map<std::string, size_t> ResolveOverrides(const std::map<std::string, size_t>& by_name) {
  std::map<std::string, size_t> by_address;
  for (const auto& [name, limit] : by_name) {
    const auto addresses = process::SystemLookUp(name);
    if (!addresses.ok()) {
      SLOG_WARN("max.connections.per.ip.overrides: {} does not resolve, so its limit has no effect; use its IP address",
                Printable(name));
      continue;
    }
    for (const auto& address : *addresses)
      by_address[access::CanonicalAddress(address.to_string()).value_or("")] = limit;
  }
  return by_address;
}

}  // namespace

DynamicSettings::DynamicSettings(const BrokerConfig* config, BrokerId id, const ListenerSecurity& security,
                                 const cluster::ClusterImage* image, Executor* loop)
    : config_(config),
      id_(id),
      image_(image),
      loop_(loop),
      static_settings_(ListStaticSettings(*config, id)),
      stores_(*config, security) {}

Executor& DynamicSettings::worker() {
  if (worker_ == nullptr) worker_ = std::make_unique<process::WorkerThread>();
  return *worker_;
}

ConnectionSettings DynamicSettings::Connections(const cluster::ConfigText& of_all,
                                                const cluster::ConfigText& own) const {
  ConnectionSettings settings = config_->connections;
  settings.SetAll(of_all);
  settings.SetAll(own);
  return settings;
}

absl::Status DynamicSettings::Start(frontdoor::Listeners* listeners) {
  listeners_ = listeners;
  store_settings_ = StoreSettings(Own());
  if (!stores_.Apply(store_settings_)) {
    return absl::FailedPreconditionError(
        absl::StrCat("a listener has a dynamic trust store, but its stores cannot be loaded: fix the logged cause, or "
                     "remove its keys from the znode /config/brokers/",
                     id_.value()));
  }
  named_overrides_ = Connections(OfAll(), Own()).named_overrides;
  resolved_overrides_ = ResolveOverrides(named_overrides_);
  ApplyLimits();
  return absl::OkStatus();
}

void DynamicSettings::OnImage(const cluster::ImageDelta& delta) {
  // Like ACLs, these protections do not vanish with the cluster's znodes (A14).
  stale_ |= delta.broker_configs || !delta.client_configs.empty();
  if (listeners_ == nullptr || image_->cluster_id_lost() || !std::exchange(stale_, false)) return;
  ApplyLimits();
  cluster::ConfigText stores = StoreSettings(Own());
  if (stores == store_settings_) return;
  store_settings_ = stores;
  worker().Post([this, stores = std::move(stores)] { stores_.Apply(stores); });
}

void DynamicSettings::ApplyLimits() {
  ConnectionSettings settings = Connections(OfAll(), Own());
  settings.policy.overrides.insert(resolved_overrides_.begin(), resolved_overrides_.end());
  settings.policy.address_rates = users::ConnectionRates(*image_);
  listeners_->SetPolicy(std::move(settings.policy));
  if (settings.named_overrides == named_overrides_) return;
  named_overrides_ = std::move(settings.named_overrides);
  worker().Post([this, names = named_overrides_] {
    loop_->Post(scope_.Bind([this, resolved = ResolveOverrides(names)] {
      resolved_overrides_ = resolved;
      ApplyLimits();
    }));
  });
}

absl::Status DynamicSettings::CheckLimits(bool of_all, const cluster::ConfigText& before,
                                          const cluster::ConfigText& after) const {
  for (const auto& [name, value] : after) {
    const std::optional<handlers::ProcessKey> key = handlers::ProcessKey::Parse(name);
    if (!key || (before.contains(name) && before.at(name) == value)) continue;
    const auto is_named = [&key](const Listener& listener) { return listener.name == key->listener; };
    if (!of_all && !key->listener.empty() &&
        std::none_of(config_->listeners.begin(), config_->listeners.end(), is_named))
      return absl::InvalidArgumentError(absl::StrCat(name, ": this broker has no listener ", key->listener));
    if (!IsConnectionKey(name)) {
      if (of_all) return absl::InvalidArgumentError(absl::StrCat(name, " cannot be a default: set it for each broker"));
    } else if (const absl::Status status = ConnectionSettings().Set(name, value); !status.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(name, "=", value.substr(0, 200), ": ", status.message()));
    }
    const bool limits_brokers =
        key->listener.empty() ? config_->listeners.size() == 1 : key->listener == config_->endpoints[0].listener;
    const bool limits_all = key->name == "max.connections" || key->name == "max.connection.creation.rate";
    if (int limit = -1; limits_brokers && limits_all && absl::SimpleAtoi(value, &limit) && limit == 0)
      return absl::InvalidArgumentError(absl::StrCat(name, "=0 would shut out the other brokers: use a higher limit"));
  }
  return (of_all ? Connections(after, {}) : Connections(OfAll(), after)).CheckSomeAddressIsAllowed();
}

void DynamicSettings::Prepare(bool of_all, const cluster::ConfigText& before, const cluster::ConfigText& after,
                              Prepared done) {
  if (absl::Status status = CheckLimits(of_all, before, after); !status.ok()) return done(std::move(status));
  if (of_all || StoreSettings(before) == StoreSettings(after)) return done(after);
  if (preparing_.size() >= kPreparationsMax)
    return done(absl::UnavailableError("too many changes of TLS stores are waiting; retry"));
  preparing_.push_back(std::move(done));
  worker().Post([this, before, after] {
    loop_->Post(scope_.Bind([this, result = stores_.Prepare(before, after)] {
      Prepared first = std::move(preparing_.front());
      preparing_.pop_front();
      first(result);
    }));
  });
}

}  // namespace synod::broker::server
