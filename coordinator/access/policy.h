// Who may use the server at all (enforce.auth.*): one policy for every listener. Znode ACLs are checked separately.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/access/acl.h"

namespace synod::access {

// How an operation reaches the server, and how it is named there.
enum class Channel : uint8_t {
  kZooKeeperOpcode,  // in decimal: "4"
  kGrpcMethod,       // "synod.v1.Ensemble.Transfer"
  kGrpcRequest,      // on a Session stream; the field of synod.v1.Request: "get_data"
  kHttpRoute,        // "/slow"
  kAdminCommand,     // the primary name: "connections"
  kFourLetterWord,   // "cons"
};

enum class Requirement : uint8_t {
  kNone,      // probes, metrics, status, and authentication itself
  kIdentity,  // an identity that the policy accepts
};

// nullopt: the operation is not in the table.
std::optional<Requirement> RequirementOf(Channel channel, std::string_view operation);

enum class Decision : uint8_t { kAllow, kAllowAndWarn, kDeny };

// A plain value. The default enforces nothing.
struct Policy {
  std::vector<std::string> schemes = {};  // enforce.auth.schemes; empty: nothing is enforced
  std::vector<Identity> allowed = {};     // enforce.auth.identities, written as in an ACL; empty: any identity
  std::string super_digest = {};          // counts as listed in `allowed`
  bool grpc_warns_only = false;           // enforce.auth.grpc=warn

  bool enforced() const { return !schemes.empty(); }
  // Whether a caller with these identities may run every operation in the table. A session that is accepted stays
  // accepted, so its listener need not ask again for each request.
  bool Accepts(const IdentitySet& identities) const;
  // While authentication is enforced, an operation that is not in the table is denied to everybody.
  Decision Decide(Channel channel, std::string_view operation, const IdentitySet& identities) const;
};

// How the message of a gRPC status begins when the policy denies a call. Clients use it to tell a denial from an
// expired session, which has the same status code.
inline constexpr char kAuthenticationRequired[] = "authentication required";

}  // namespace synod::access
