// The operations of the JSON API on brokers, topics and consumer groups. broker/tools/console implements them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/server/console/endpoint.h"

namespace synod::service {
class Service;
}  // namespace synod::service

namespace synod::console {

struct KafkaApiOptions {
  std::string config_file;           // admin.console.kafkaConfig; empty: an anonymous client of the registered brokers
  std::string chroot;                // admin.console.kafkaChroot
  bool changes = false;              // admin.console.kafkaChanges
  std::string schema_registry = {};  // admin.console.schemaRegistry
};

// Thread-safe; it must outlive the calls of its endpoints.
class KafkaApi {
 public:
  virtual ~KafkaApi() = default;

  virtual std::vector<Endpoint> Endpoints() = 0;
  // Makes the waiting and all later requests fail.
  virtual void Stop() = 0;
};

struct KafkaApiFactory {
  // Reads the files, and opens no connection. The message names the key.
  absl::Status (*check)(const KafkaApiOptions& options);
  std::unique_ptr<KafkaApi> (*create)(service::Service* service, KafkaApiOptions options);
};

}  // namespace synod::console
