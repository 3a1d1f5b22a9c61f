// SASL SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) as Kafka has them (A11, decision 0024).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/scram_credential.h"

namespace synod::auth {

// The credentials that a server accepts. Thread-safe.
class ScramUsers {
 public:
  ScramUsers();

  // nullopt removes it.
  void Set(const std::string& user, ScramHash hash, std::optional<ScramCredential> credential);
  // The salts of unknown users are derived from this key, so the servers of a cluster must share it. Until it is set,
  // it is random.
  void SetDecoyKey(Secret key);
  bool empty() const;

  struct Found {
    bool known = false;
    // Of an unknown user: a salt that depends only on the name, and the most common number of iterations.
    ScramCredential credential;
  };
  Found Find(const std::string& user, ScramHash hash) const;

 private:
  struct Table {
    std::map<std::string, ScramCredential> credentials;
    std::map<int32_t, size_t> users_by_iterations;
  };

  mutable std::mutex mutex_;
  std::map<ScramHash, Table> tables_;  // one for each hash
  Secret decoy_key_;
};

std::shared_ptr<const Mechanism> ScramServer(ScramHash hash, std::shared_ptr<const ScramUsers> users);
// InvalidArgument: the option `username` or `password` is missing.
absl::StatusOr<std::shared_ptr<const Mechanism>> ScramClient(ScramHash hash, const JaasEntry& entry);

}  // namespace synod::auth
