// What the audit log is told, and the interface through which it is told (A17).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace synod::audit {

enum class Result : uint8_t {
  kSuccess,
  kFailure,  // allowed, but it failed
  kDenied,   // wrong credentials, or no permission
  kInvoked,  // an administrative operation is about to run
};

// Holds no znode data, record or secret. Any field may hold a client's text: the log escapes it.
struct Record {
  std::string operation;  // "login", "create", "CreateTopics"
  Result result = Result::kSuccess;
  std::vector<std::string> identities = {};  // "x509:CN=alice", "digest:bob", "User:carol"
  std::string address = {};                  // of the client
  std::string resource = {};                 // "/app/config", "Topic:orders"
  std::string detail = {};                   // an error's name, a mechanism, an ACL
  std::optional<int64_t> session = {};
  std::optional<int64_t> zxid = {};
};

// Thread-safe, and never blocks. Code that audits holds a pointer that is null while auditing is off.
class Sink {
 public:
  virtual ~Sink() = default;
  // Adds the time and queues the line. If the queue is full the line is dropped and counted.
  virtual void Write(Record record) = 0;
  // For administrative operations, which may run only after `done` has reported that the line is synced. `done` runs
  // once, on any thread.
  virtual void WriteSynced(Record record, absl::AnyInvocable<void(absl::Status)> done) = 0;
};

}  // namespace synod::audit
