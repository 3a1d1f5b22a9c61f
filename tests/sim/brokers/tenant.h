// A client without privileges, and an administrator who keeps changing its ACLs (A14, A15).
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "tests/sim/brokers/kafka_client.h"
#include "tests/sim/brokers/session_fetcher.h"

namespace synod::sim {

// Connections from this machine are User:tenant, all others User:ANONYMOUS.
inline constexpr NodeNumber kTenantNode = 99;

// The tenant is allowed all topics, and then not again. From its first Allow on it is also denied the topic "beta",
// whose znode meanwhile gains other entries through any broker.
class Tenant {
 public:
  Tenant(World* world, BrokerNetwork* network, NodeNumber administrator, int brokers)
      : administrator_(world, network, administrator, brokers), tenant_(world, network, kTenantNode, brokers) {}
  void Start();
  void Stop() { stopped_ = true; }

  // Empty, or the access that the tenant should not have had.
  const std::string& violation() const { return violation_; }
  // Empty, or the acknowledged entry that is not in `znode`, the data of beta's ACLs.
  std::string LostEntry(const std::string& znode) const;
  uint64_t changes() const { return acknowledged_.size(); }
  uint64_t allowed() const { return allowed_; }
  uint64_t denied() const { return denied_; }
  KafkaClient* client() { return &tenant_; }

 private:
  void Change();
  void Read();

  KafkaClient administrator_;
  KafkaClient tenant_;
  SessionFetcher fetcher_;
  bool stopped_ = false;
  int last_user_ = 0;
  std::set<std::string> acknowledged_;  // principals
  uint64_t allowed_ = 0;
  uint64_t denied_ = 0;
  std::string violation_;
};

}  // namespace synod::sim
