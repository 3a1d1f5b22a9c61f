// Reads the parameters and the body of an operation that changes something on the brokers.
#pragma once

#include <functional>
#include <string>

#include "broker/tools/console/groups.h"
#include "coordinator/server/console/json.h"
#include "coordinator/server/console/parameters.h"

namespace synod::console::topics {

// What the audit log says about a change, and how to make it.
struct Change {
  std::string operation, resource, detail;
  // Returns the body of the response. Errors as in changes.h.
  std::function<absl::StatusOr<Json>(Cluster&, Groups&)> run;
};

inline std::optional<int32_t> ReadPartition(Parameters& parameters) {
  const std::optional<int64_t> id = parameters.Integer("partition", 0, INT32_MAX);
  return id ? std::optional(static_cast<int32_t>(*id)) : std::nullopt;
}

inline std::optional<int32_t> ReadBrokerId(Parameters& parameters) {
  const std::optional<int64_t> id = parameters.Integer("id", 0, INT32_MAX);
  return id ? std::optional(static_cast<int32_t>(*id)) : std::nullopt;
}

// InvalidArgument: the body is malformed. The caller checks `parameters` afterwards.
absl::StatusOr<Change> ReadCreateTopic(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadAlterSettings(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadProduce(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadCommitOffsets(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadDeleteGroup(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadDeleteTopic(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadAddPartitions(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadDeleteRecords(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadElection(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadAbort(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadBrokerSettings(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadCreateAcl(Parameters& parameters, const Json& body);
absl::StatusOr<Change> ReadDeleteAcl(Parameters& parameters, const Json& body);

}  // namespace synod::console::topics
