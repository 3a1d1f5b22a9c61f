// The mirror of a ZooKeeper ensemble (Z2, Z3).
#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/exact_import.h"
#include "coordinator/state/statemachine/mirror_check.h"

namespace synod::statemachine {
namespace {

constexpr const char* kMirrorFinished = "the migration into this ensemble has finished, and it serves clients";

template <typename... Ops>
bool IsOneOf(const Operation& operation) {
  return (std::holds_alternative<Ops>(operation) || ...);
}

void SaveMirror(const MirrorState& mirror, State* state) {
  state->SetSetting(std::string(kMirrorSetting), mirror.Encode());
}

std::string PositionText(const std::optional<MirrorPosition>& position) {
  if (!position) return "an incomplete update";
  return absl::StrCat("zxid 0x", absl::Hex(position->zxid.value()), " with digest 0x", absl::Hex(position->digest));
}

}  // namespace

bool Applier::ClosedByMirror() const {
  if (!state_->settings().mirror.active()) return false;
  const Operation& op = command_.operation;
  if (IsOneOf<BeginMirrorOp, MirrorBatchOp, FinishMirrorOp, RaiseVersionOp, SetSettingOp, SettleRosterOp>(op))
    return false;
  return command_.session != SessionId(0) || !IsOneOf<ChangeRosterOp, SyncOp, RefusedOp>(op);
}

void Applier::Refuse(tree::Error error, std::string reason) {
  outcome_.error = error;
  outcome_.reason = std::move(reason);
}

bool Applier::AdmitGeneration(uint64_t generation) {
  const MirrorState& mirror = state_->settings().mirror;
  if (mirror.phase == MirrorPhase::kNone) {
    Refuse(tree::Error::kBadVersion, "this ensemble does not mirror ZooKeeper");
  } else if (generation != mirror.generation) {
    Refuse(tree::Error::kSessionMoved, absl::StrCat("another process has taken the mirror over: its generation is ",
                                                    mirror.generation, ", not ", generation));
  }
  return outcome_.error == tree::Error::kOk;
}

void Applier::ApplyBeginMirror(const BeginMirrorOp& op) {
  MirrorState mirror = state_->settings().mirror;
  if (op.caller == 0) return Refuse(tree::Error::kBadArguments, "the caller id must not be 0");
  if (op.source.size() > kMaxMirrorSourceBytes)
    return Refuse(tree::Error::kTooLarge, absl::StrCat("the source is longer than ", kMaxMirrorSourceBytes, " bytes"));
  if (mirror.phase == MirrorPhase::kFinished) return Refuse(tree::Error::kBadVersion, kMirrorFinished);
  outcome_.repeated = op.caller == mirror.caller;
  if (outcome_.repeated) return;
  const bool first = mirror.phase == MirrorPhase::kNone;
  if (first && state_->tree->HasUserZnodes())
    return Refuse(tree::Error::kNotEmpty, "this ensemble already has znodes: migrate into an empty ensemble");
  mirror.phase = MirrorPhase::kMirroring;
  ++mirror.generation;
  mirror.caller = op.caller;
  mirror.sequence = 0;
  if (!op.source.empty()) mirror.source = op.source;
  SaveMirror(mirror, state_);
  if (!first) return;
  // After the phase has changed, so that the observer knows why they end.
  std::vector<SessionId> own;
  state_->sessions.ForEach([&](const sessions::Session& session) { own.push_back(session.id()); });
  for (const SessionId id : own) Close(state_->sessions.FindMutable(id), /*expired=*/true);
  // A restore point would falsify the pzxids and sequence counters of the source's znodes.
  if (state_->settings().restore_zxid != 0) state_->SetSetting(std::string(kRestorePointSetting), "");
}

void Applier::ApplyMirrorBatch(const MirrorBatchOp& op) {
  if (!AdmitGeneration(op.generation)) return;
  MirrorState mirror = state_->settings().mirror;
  outcome_.repeated = op.sequence != 0 && op.sequence <= mirror.sequence;
  if (outcome_.repeated) return;
  if (!mirror.active()) return Refuse(tree::Error::kBadVersion, kMirrorFinished);
  if (op.sequence != mirror.sequence + 1) {
    return Refuse(tree::Error::kBadVersion,
                  absl::StrCat("batch ", op.sequence, " is out of order: the next is ", mirror.sequence + 1));
  }
  if (std::string problem = BatchSizeProblem(op, command_.max_data_bytes); !problem.empty())
    return Refuse(tree::Error::kTooLarge, std::move(problem));
  tree::DataTree& tree = *state_->tree;
  if (std::string problem = BatchProblem(op, tree); !problem.empty())
    return Refuse(tree::Error::kBadArguments, std::move(problem));

  for (const MirroredSession& session : op.sessions) PutImportedSession(session, state_);
  for (const std::string& path : op.deleted_paths) {
    if (tree.Has(path)) tree.EraseZnode(path);
  }
  for (const MirroredZnode& znode : op.znodes) {
    const AclId acl = znode.acl ? state_->acls.Intern(*znode.acl) : access::kOpenAcl;
    tree.PutZnode(context_, {znode.path, znode.data, acl, znode.fields});
    mirror.highest_zxid = std::max({mirror.highest_zxid, znode.fields.czxid, znode.fields.mzxid, znode.fields.pzxid});
  }
  for (const SessionId id : op.deleted_sessions) DropSession(id, state_);
  mirror.phase = op.finishing ? MirrorPhase::kFinishing : MirrorPhase::kMirroring;
  mirror.sequence = op.sequence;
  mirror.position = op.position;
  SaveMirror(mirror, state_);
}

void Applier::ApplyFinishMirror(const FinishMirrorOp& op) {
  if (!AdmitGeneration(op.generation)) return;
  MirrorState mirror = state_->settings().mirror;
  if (mirror.position != op.position) {
    return Refuse(tree::Error::kBadVersion, absl::StrCat("the mirror is at ", PositionText(mirror.position),
                                                         ", not at ", PositionText(op.position)));
  }
  outcome_.repeated = mirror.phase == MirrorPhase::kFinished;
  if (outcome_.repeated) return;
  if (std::string problem = ZxidProblem(op.zxid); !problem.empty())
    return Refuse(tree::Error::kBadArguments, std::move(problem));
  if (std::string problem = OrphanProblem(*state_); !problem.empty())
    return Refuse(tree::Error::kBadVersion, std::move(problem));
  // Synod's own zxid can be the highest: it has counted the batches, and must not go back.
  Zxid& zxid = state_->counters.zxid;
  zxid = std::max({zxid, op.zxid, op.position.zxid, mirror.highest_zxid + 1});
  outcome_.zxid = zxid;
  state_->window.BeginAfter(zxid);
  mirror.phase = MirrorPhase::kFinished;
  SaveMirror(mirror, state_);
}

}  // namespace synod::statemachine
