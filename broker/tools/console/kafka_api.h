// The operations of the JSON API on brokers, topics and consumer groups.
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
  std::string config_file;  // admin.console.kafkaConfig; empty: an anonymous client of the registered brokers
  std::string chroot;       // admin.console.kafkaChroot
};

// Reads the file, and opens no connection. The message names the key.
absl::Status CheckKafkaApiOptions(const KafkaApiOptions& options);

// A read-only client of the brokers. It has no thread or connection before the first request, or after 15 minutes
// without one. Thread-safe; it must outlive the calls of its endpoints.
class KafkaApi {
 public:
  KafkaApi(service::Service* service, KafkaApiOptions options);
  ~KafkaApi();

  std::vector<Endpoint> Endpoints();
  // Makes the waiting and all later requests fail.
  void Stop();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::console
