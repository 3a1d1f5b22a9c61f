// A caching client of a Confluent-compatible schema registry.
#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/schemas/formats.h"
#include "broker/tools/schemas/framing.h"
#include "broker/tools/schemas/registry_config.h"

namespace synod::schemas {

inline constexpr absl::Duration kRegistryTimeout = absl::Seconds(4);  // for a schema with all its references

// One thread at a time. It contacts only the configured URLs: it follows no redirect, and uses no proxy.
class Registry {
 public:
  explicit Registry(RegistryConfig config);

  // Blocks; the result is valid until the next call. A failure is repeated for ten seconds without a request.
  absl::StatusOr<const Schema*> Find(const Framed& framed);
  // The body at /subjects, followed by these path segments. It blocks, and is not cached. Errors are as for Get.
  absl::StatusOr<std::string> Subjects(std::initializer_list<std::string> segments);

 private:
  // Adds the schema at `path` after those that it refers to. `names` are those that were added or are being added.
  absl::Status Load(const std::string& path, const std::string& name, std::set<std::string>* names, Schema* schema);
  // NotFound is about the path, and any other error about the registry.
  absl::StatusOr<std::string> Get(const std::string& path);

  RegistryConfig config_;
  const std::unique_ptr<void, void (*)(void*)> curl_;  // keeps the connection
  absl::Duration deadline_;
  std::map<std::string, Schema> schemas_;
  size_t cached_bytes_ = 0;
  std::map<std::string, absl::Status> failures_;  // by ID
  size_t failed_keys_ = 0;                        // of failures_
  absl::Status outage_;                           // applies to every ID that is not cached
  absl::Duration forget_failures_at_;
};

}  // namespace synod::schemas
