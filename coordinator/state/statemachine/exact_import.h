// Places another ensemble's znodes and sessions into a state exactly as they were (Z2, Z3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "coordinator/access/acl.h"
#include "coordinator/base/ids.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/state/statemachine/mirror_command.h"
#include "coordinator/state/tree/exact_znode.h"

namespace synod::statemachine {

struct State;

// Why Synod cannot hold this znode, session or zxid; empty if it can. The text does not name the subject. The size of a
// znode's data and its place in the tree are not checked. A null `acl` is world:anyone with all permissions.
std::string ZnodeProblem(std::string_view path, const access::Acl* acl, const tree::ExactFields& fields);
std::string SessionProblem(const MirroredSession& session);
std::string ZxidProblem(Zxid zxid);

// Adds or replaces a session that no connection owns yet. REQUIRES an empty SessionProblem.
void PutImportedSession(const MirroredSession& session, State* state);
// Removes a session, if it exists, and leaves its ephemerals.
void DropSession(SessionId id, State* state);
// Names an ephemeral znode whose session does not exist; empty if there is none.
std::string OrphanProblem(const State& state);

// Builds the first state of an ensemble offline. Errors are FailedPrecondition and name the znode or session.
class StateBuilder {
 public:
  // TTLs continue from their znode's mtime, as of `now_ms`.
  explicit StateBuilder(int64_t now_ms);
  ~StateBuilder();

  absl::Status PutSession(const MirroredSession& session);
  // Parents first. "/", "/zookeeper" and "/zookeeper/quota" are replaced; "/zookeeper/config" is refused.
  absl::Status PutZnode(std::string_view path, std::optional<std::string_view> data, const access::Acl& acl,
                        const tree::ExactFields& fields);
  // Call once. The state's zxid is `zxid`, or the highest in the tree if that is higher. Emits every snapshot record
  // once, in no particular order. The caller fills in the index, term and configuration of the result.
  absl::StatusOr<interfaces::SnapshotMeta> Finish(Zxid zxid,
                                                  const std::function<void(std::string key, std::string value)>& emit);

 private:
  std::unique_ptr<State> state_;
  int64_t now_ms_;
  Zxid highest_zxid_;
  AclId last_acl_ = access::kOpenAcl;  // neighbors mostly share their ACL
};

}  // namespace synod::statemachine
