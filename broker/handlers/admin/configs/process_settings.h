// The broker settings that belong to its sockets and files, which handlers cannot reach: connection limits and TLS
// stores.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/cluster/topic_config.h"
#include "broker/handlers/admin/configs/broker_settings.h"

namespace synod::broker::handlers {

// One of them that can change at run time.
struct ProcessKey {
  enum class Kind : uint8_t { kLimit, kStore, kSecret };  // a secret is part of a store
  Kind kind = Kind::kLimit;
  cluster::ConfigType type = cluster::ConfigType::kInt;
  std::string listener = {};  // in capitals; empty: the key has no prefix listener.name.NAME.
  std::string name = {};      // without that prefix

  static std::optional<ProcessKey> Parse(std::string_view key);
};

// Loop thread only.
class ProcessSettings {
 public:
  using Prepared = absl::AnyInvocable<void(absl::StatusOr<cluster::ConfigText>)>;

  virtual ~ProcessSettings() = default;
  // The keys of the broker's file that have an effect, and the defaults of those that BrokerSettings does not know.
  virtual const std::vector<BrokerSetting>& StaticSettings() const = 0;
  // Checks a change to the dynamic settings of this broker or, with `of_all`, of all brokers. `done` gets `after` as it
  // is to be stored, with new secrets encrypted.
  virtual void Prepare(bool of_all, const cluster::ConfigText& before, const cluster::ConfigText& after,
                       Prepared done) = 0;
};

}  // namespace synod::broker::handlers
