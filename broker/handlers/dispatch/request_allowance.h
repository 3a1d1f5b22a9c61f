// How much one request may ask for: a fixed spare amount, plus all that the cluster stores of what its API is about.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/cluster_image.h"
#include "broker/model/error_code.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

struct RequestAmounts {
  size_t entries = 0;  // these two as in protocol::RequestSize
  size_t string_bytes = 0;
  size_t resources = 0;  // each costs a write to the ensemble, or a list of all settings
  size_t writes = 0;     // each changes a partition's log
  size_t groups = 0;     // of OffsetFetch; each costs a read from the ensemble
  size_t filters = 0;    // of ListGroups; each is compared with every group
};

// The limits of an empty cluster.
inline constexpr RequestAmounts kSpareAmounts = {
    .entries = 50'000, .string_bytes = 4 << 20, .resources = 10'000, .writes = 1000, .groups = 50'000, .filters = 100};

// The groups, or the transactional ids, of this broker's slots.
struct CoordinatedCount {
  size_t slots = cluster::kGroupSlots;
  bool loaded = true;
  size_t names = 0;
  size_t name_bytes = 0;
  size_t offset_entries = 0;  // what their committed offsets count for in a request

  void Add(std::string_view name, size_t offsets);
};

// What the cluster image does not hold. A null function counts nothing.
struct CoordinatedCounts {
  std::function<CoordinatedCount()> groups;
  std::function<CoordinatedCount()> transactional_ids;
};

struct RequestAllowance {
  RequestAmounts limits = kSpareAmounts;
  // For a request above them. It is retriable only while this broker cannot tell what the cluster stores.
  ErrorCode error = ErrorCode::kInvalidRequest;
};

// Visits every partition and perhaps every group, so it is only for requests above kSpareAmounts.
RequestAllowance AllowanceFor(protocol::ApiKey api, const cluster::ClusterImage& image,
                              const CoordinatedCounts& counts);

// The message for the first limit that is exceeded.
std::optional<std::string> FindExcess(const RequestAmounts& asked, const RequestAmounts& limits);
std::string DescribeExcess(size_t amount, size_t limit, const char* what);

}  // namespace synod::broker::handlers
