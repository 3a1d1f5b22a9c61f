// The key stores and trust stores that dynamic settings give to the listeners.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/topic_config.h"
#include "broker/server/config.h"
#include "broker/server/listener_security.h"
#include "coordinator/tls/context.h"

namespace synod::broker::server {

// The keys of `config` that are about stores.
cluster::ConfigText StoreSettings(cluster::ConfigText config);

// Used by one thread at a time. Its methods read files.
class DynamicStores {
 public:
  DynamicStores(const BrokerConfig& config, const ListenerSecurity& security);

  // Checks the stores that change, and returns `after` with its new secrets encrypted.
  absl::StatusOr<cluster::ConfigText> Prepare(const cluster::ConfigText& before, cluster::ConfigText after) const;
  // A listener whose new stores cannot be used keeps its present ones, and the reason is logged. False: one of those
  // has a dynamic trust store.
  bool Apply(const cluster::ConfigText& stored);

 private:
  struct Endpoint {
    std::shared_ptr<tls::Context> context;
    tls::Settings from_file;
    cluster::ConfigText applied = {};  // as stored
  };
  absl::StatusOr<tls::Settings> SettingsOf(const Endpoint& endpoint, const cluster::ConfigText& stored) const;

  const Secret encoder_secret_;
  const std::string inter_broker_listener_;
  std::map<std::string, Endpoint> endpoints_;  // by listener
};

}  // namespace synod::broker::server
