#include "coordinator/state/statemachine/exact_import.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/config_node.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {
namespace {

std::string AclProblem(const access::Acl& acl) {
  if (acl.empty()) return "its ACL is empty";
  if (acl.size() > access::kMaxAclEntries)
    return absl::StrCat("its ACL has ", acl.size(), " entries; the limit is ", access::kMaxAclEntries);
  for (const access::AclEntry& entry : acl) {
    if (std::max(entry.scheme.size(), entry.id.size()) > access::kMaxAclTextBytes)
      return absl::StrCat("a scheme or id in its ACL is longer than ", access::kMaxAclTextBytes, " bytes");
  }
  if (access::TextBytes(acl) <= access::kMaxAclListBytes) return {};
  return absl::StrCat("its ACL takes ", access::TextBytes(acl), " bytes; the limit is ", access::kMaxAclListBytes);
}

std::string KindProblem(std::string_view path, const tree::ExactFields& fields) {
  const bool ephemeral = fields.ephemeral_owner != SessionId(0);
  const int kinds = int{ephemeral} + int{fields.container} + int{fields.ttl_ms != 0};
  if (kinds > 1) return "it is more than one of ephemeral, container and TTL znode";
  if (kinds == 1 && IsSystemPath(path)) return "a system znode must be persistent";
  if (fields.ttl_ms > kMaxTtlMs) return absl::StrCat("its TTL is above the limit of ", kMaxTtlMs, " ms");
  if (ephemeral && (fields.children_created != 0 || fields.pzxid != fields.czxid))
    return "it is ephemeral, but its cversion or pzxid shows a child; restart the client that owns it";
  return {};
}

}  // namespace

std::string ZxidProblem(Zxid zxid) {
  if (zxid >= Zxid(0) && zxid <= kMaxImportedZxid) return {};
  return absl::StrCat("the zxid 0x", absl::Hex(zxid.value()), " is above the limit of 0x",
                      absl::Hex(kMaxImportedZxid.value()));
}

std::string ZnodeProblem(std::string_view path, const access::Acl* acl, const tree::ExactFields& fields) {
  if (path.size() > kMaxPathBytes) return absl::StrCat("its path is longer than ", kMaxPathBytes, " bytes");
  if (!IsValidPath(path)) return "its path is invalid: " + std::string(PathProblem(path));
  if (path == kConfigPath) return "it belongs to each ensemble and is not migrated";
  if (fields.children_created > kMaxImportedSequence) return "its sequence counter is above 2^62";
  for (const Zxid zxid : {fields.czxid, fields.mzxid, fields.pzxid}) {
    if (std::string problem = ZxidProblem(zxid); !problem.empty()) return problem;
  }
  std::string problem = KindProblem(path, fields);
  return problem.empty() && acl != nullptr ? AclProblem(*acl) : problem;
}

std::string SessionProblem(const MirroredSession& session) {
  if (session.id == SessionId(0)) return "its id is 0";
  if (session.timeout_ms == 0) return "its timeout is 0";
  if (session.password.size() == kPasswordBytes) return {};
  return absl::StrCat("its password has ", session.password.size(), " bytes instead of ", kPasswordBytes);
}

void DropSession(SessionId id, State* state) {
  sessions::Session* session = state->sessions.FindMutable(id);
  if (session == nullptr) return;
  state->identities.Release(session->identities());
  state->sessions.Remove(session);
}

void PutImportedSession(const MirroredSession& session, State* state) {
  DropSession(session.id, state);
  // No connection has the number 0, so no create or attach is taken for a repetition.
  state->sessions.Add(session.id, session.password, /*native=*/false,
                      {OwnerGeneration(1), /*connection=*/0, session.timeout_ms, 0, access::kNoIdentities});
}

std::string OrphanProblem(const State& state) {
  for (const SessionId owner : state.tree->EphemeralOwners()) {
    if (state.sessions.Find(owner) != nullptr) continue;
    return absl::StrCat("the ephemeral znode ", Printable(state.tree->Ephemerals(owner, {}, {}, 1).front()),
                        " belongs to session 0x", absl::Hex(owner.value()), ", which does not exist");
  }
  return {};
}

StateBuilder::StateBuilder(int64_t now_ms)
    : state_(std::make_unique<State>(/*watch_window_bytes=*/0)), now_ms_(now_ms) {}
StateBuilder::~StateBuilder() = default;

absl::Status StateBuilder::PutSession(const MirroredSession& session) {
  if (const std::string problem = SessionProblem(session); !problem.empty())
    return absl::FailedPreconditionError(absl::StrCat("session 0x", absl::Hex(session.id.value()), ": ", problem));
  PutImportedSession(session, state_.get());
  return absl::OkStatus();
}

absl::Status StateBuilder::PutZnode(std::string_view path, std::optional<std::string_view> data, const access::Acl& acl,
                                    const tree::ExactFields& fields) {
  std::string problem = ZnodeProblem(path, &acl, fields);
  if (problem.empty()) {
    const access::Caller caller = access::Caller::Unrestricted();
    tree::Stat stat;
    if (state_->tree->Exists(caller, ParentPath(path), &stat) != tree::Error::kOk) {
      problem = "its parent does not exist";
    } else if (stat.ephemeral_owner != SessionId(0)) {
      problem = "its parent is ephemeral";
    } else if (fields.ephemeral_owner != SessionId(0) &&
               state_->tree->Exists(caller, path, &stat) == tree::Error::kOk && stat.num_children != 0) {
      problem = "it is ephemeral and has children";
    }
  }
  if (!problem.empty()) return absl::FailedPreconditionError(absl::StrCat("znode ", Printable(path), ": ", problem));
  if (state_->acls.Get(last_acl_) != acl) last_acl_ = state_->acls.Intern(acl);
  state_->tree->PutZnode({.wall_ms = now_ms_}, {path, data, last_acl_, fields});
  highest_zxid_ = std::max({highest_zxid_, fields.czxid, fields.mzxid, fields.pzxid});
  return absl::OkStatus();
}

absl::StatusOr<interfaces::SnapshotMeta> StateBuilder::Finish(
    Zxid zxid, const std::function<void(std::string key, std::string value)>& emit) {
  constexpr size_t kRecordsPerStep = 1024;
  for (const std::string& problem : {ZxidProblem(zxid), OrphanProblem(*state_)}) {
    if (!problem.empty()) return absl::FailedPreconditionError(problem);
  }
  state_->counters.zxid = std::max(zxid, highest_zxid_);
  state_->counters.version = kMigrationVersion;
  state_->window.BeginAfter(state_->counters.zxid);
  state_->acls.Collect();
  state_->CloseChanges();
  std::vector<interfaces::SnapshotRecord> records;
  for (bool done = false; !done; records.clear()) {
    done = state_->WriteClosed(kRecordsPerStep, SIZE_MAX, &records);
    // Nothing was stored before, so there are no tombstones.
    for (interfaces::SnapshotRecord& record : records) emit(std::move(record.key), std::move(record.value).value());
  }
  interfaces::SnapshotMeta meta;
  meta.digest = state_->digest();
  meta.digest_version = kDigestVersion;
  meta.state_machine_version = kMigrationVersion;
  return meta;
}

}  // namespace synod::statemachine
