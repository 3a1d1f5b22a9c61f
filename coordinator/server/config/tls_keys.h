// The keys of zoo.cfg that have an effect only if a listener uses TLS. They are read together, after the other keys.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/runtime/program/config_file.h"
#include "coordinator/tls/settings.h"

namespace synod::server {

// Keys are canonical. One that nobody has asked for gets the warning of its row in ineffective_keys.cc.
class TlsKeys {
 public:
  using Entry = std::pair<std::string, runtime::Property>;

  static bool Covers(std::string_view key) {
    return key.starts_with("ssl.") || key.starts_with("metricsProvider.ssl.") || key == "client.certReload" ||
           key == "sslQuorumReloadCertFiles" || key == "outstandingHandshake.limit" ||
           key == "netty.server.outstandingHandshake.limit";
  }

  void Add(const std::string& key, const runtime::Property& property) {
    properties_.insert_or_assign(key, property);
    unused_.emplace_back(key, property);
  }

  // Null: the file does not have the key.
  const runtime::Property* Use(const std::string& key) {
    std::erase_if(unused_, [&](const Entry& entry) { return entry.first == key; });
    const auto found = properties_.find(key);
    return found == properties_.end() ? nullptr : &found->second;
  }

  // Calls Use. Valid as long as this object.
  tls::Lookup Lookup() {
    return [this](const std::string& key) {
      const runtime::Property* property = Use(key);
      return property == nullptr ? std::nullopt : std::optional(property->value);
    };
  }

  // In the order of the file.
  const std::vector<Entry>& unused() const { return unused_; }

 private:
  std::map<std::string, runtime::Property> properties_;
  std::vector<Entry> unused_;
};

}  // namespace synod::server
