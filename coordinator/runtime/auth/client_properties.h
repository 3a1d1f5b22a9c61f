// The properties files of ZooKeeper's and Kafka's Java clients.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/tls/settings.h"

namespace synod::kafka {

class ClientProperties {
 public:
  // Errors never quote the file's text.
  static absl::StatusOr<ClientProperties> Read(const std::string& path);

  std::optional<std::string> Find(const std::string& key) const;
  std::string Get(const std::string& key) const { return Find(key).value_or(""); }
  bool HasKeyWithPrefix(const std::string& prefix) const;
  // Valid as long as this object.
  tls::Lookup lookup() const;

 private:
  std::map<std::string, std::string> values_;
};

}  // namespace synod::kafka
