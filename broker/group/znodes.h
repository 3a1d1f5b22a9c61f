// How groups are written in the ensemble (docs/internals/formats/group_znodes.md). Where they lie:
// cluster/znode_layout.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/group/requests.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::group {

// Leader epoch and metadata of a commit stand in a sibling of the offset, "P.metadata", which most commits leave alone.
inline constexpr std::string_view kDetailsSuffix = ".metadata";
std::string EncodeDetails(const CommittedOffset& value);
// False: not in that form; `value` as it was.
bool DecodeDetails(std::string_view data, CommittedOffset* value);

// What is known of a member from its JoinGroup and the leader's SyncGroup.
struct MemberFacts {
  MemberIdentity identity;
  std::string client_id;
  std::string client_host;
  absl::Duration session_timeout;
  absl::Duration rebalance_timeout;
  std::vector<Protocol> protocols;
  std::string assignment;
  bool operator==(const MemberFacts&) const = default;
};
void WriteFacts(const MemberFacts& member, ByteWriter* out);
MemberFacts ReadFacts(ByteReader* in);

// A group as its last completed round left it: what a new coordinator goes on with (B8).
struct Generation {
  int32_t number = 0;
  std::string protocol_type;
  std::string protocol;
  std::string leader;
  std::vector<MemberFacts> members;  // by member id; none: the group is empty
  int64_t empty_since_ms = 0;        // wall time; 0: it has members
};
std::string EncodeGeneration(const Generation& generation);
// DataLoss: cut off, or of a version that this broker does not know.
absl::StatusOr<Generation> DecodeGeneration(std::string_view data);

}  // namespace synod::broker::group
