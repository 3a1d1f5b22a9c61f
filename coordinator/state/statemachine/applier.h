// Executes one command at a time on a State. The operations are in apply_*.cc.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/base/bytes.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/state/statemachine/command.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/outcome.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {

struct ApplierOptions {
  uint32_t version_known = kVersionKnown;
  size_t ephemerals_per_command = kEphemeralsPerCommand;  // the same on all servers
};

// Loop thread. Holds nothing between commands but memory it uses again.
class Applier {
 public:
  Applier(State* state, const ApplierOptions& options) : state_(state), options_(options) {}
  Applier(const Applier&) = delete;

  // An error (L6): unknown or malformed; the state is untouched. Otherwise observer (may be null) was told everything.
  absl::Status Apply(const interfaces::BatchTimes& times, std::string_view bytes, ApplyObserver* observer);

 private:
  // Steps 3 to 5 of state_machine.h.
  void Judge();
  // Executes the operation of a server's command, or of one that its session (if any) may run now.
  void Execute();
  void AnswerAgain(const sessions::Session& session);

  // Whom the command's operations are judged by, from now on.
  void SetCaller(const access::IdentitySet& identities);
  // What a command leaves behind goes out: events into the window, everything to the observer. Then what it interned
  // and did not use is dropped.
  void Finish();

  // One operation of the tree; a failed one changed nothing and left only its error in *result.
  tree::Error ApplyTreeOp(const TreeOp& op, OpResult* result);
  tree::Error Apply(const CreateOp& op, OpResult* result);
  tree::Error Apply(const DeleteOp& op, OpResult* result);
  tree::Error Apply(const SetDataOp& op, OpResult* result);
  tree::Error Apply(const CheckOp& op, OpResult* result);
  tree::Error Apply(const SetAclOp& op, OpResult* result);
  tree::Error Apply(const DeleteTreeOp& op, OpResult* result);
  tree::Error Apply(const CheckNotExistsOp& op, OpResult* result);
  tree::Error Apply(const CheckStatOp& op, OpResult* result);
  tree::Error Apply(const TryRemoveOp& op, OpResult* result);
  tree::Error Apply(const RemoveRecursiveOp& op, OpResult* result);
  // Counts the deleted znodes against the limits of the command.
  void RecordTreeDelete(const tree::DataTree::TreeDeleted& gone, OpResult* result);
  tree::Error SetData(const std::string& path, const NodeData& data, int32_t version, OpResult* result);
  // Whether the create would add an ephemeral znode beyond a limit of the session's tenants.
  bool ExceedsEphemeralLimit(const CreateOp& op);
  // The ACL to store; nullopt: kInvalidAcl.
  std::optional<AclId> Intern(const WantedAcl& wanted);
  void ApplySingle(const auto& op);
  // All or nothing, into outcome_.results.
  void ApplyAll(const std::vector<TreeOp>& ops);
  void ApplyTxn(const TxnOp& txn);
  tree::Error Evaluate(const Compare& compare, bool* holds);
  void ApplyRemoveIdle(const RemoveIdleOp& op);
  tree::Error Apply(const RaiseSequenceOp& op, OpResult* result);
  tree::Error Apply(const JumpZxidOp& op, OpResult* result);
  tree::Error Apply(const RaiseZxidOp& op, OpResult* result);
  tree::Error Apply(const SetStatOp& op, OpResult* result);
  // To the clock floor or `at_least`, whichever is higher.
  tree::Error JumpZxid(Zxid at_least);

  // Whether the running command must be refused because the ensemble mirrors.
  bool ClosedByMirror() const;
  void ApplyBeginMirror(const BeginMirrorOp& op);
  void ApplyMirrorBatch(const MirrorBatchOp& op);
  void ApplyFinishMirror(const FinishMirrorOp& op);
  // Refuses the command unless `generation` is the mirror's.
  bool AdmitGeneration(uint64_t generation);
  void Refuse(tree::Error error, std::string reason);

  void ApplyCreateSession(const CreateSessionOp& op);
  void ApplyAttachSession(const AttachSessionOp& op);
  void ApplyAuthenticate(const AuthenticateOp& op);
  void ApplyCloseSession();
  void ApplyExpireSession(const ExpireSessionOp& op);
  void ApplyContinueClose(const ContinueCloseOp& op);
  // Ends a session, or goes on with ending it.
  void Close(sessions::Session* session, bool expired);
  IdentitySetId Hold(const access::IdentitySet& identities);
  void Grant(const sessions::Session& session);

  void ApplyRaiseVersion(const RaiseVersionOp& op);
  void ApplySetSetting(const SetSettingOp& op);
  // Sets the membership setting and /zookeeper/config.
  void PublishMembership(const std::string& lines);

  void ApplyChangeRoster(const ChangeRosterOp& op);
  void ApplySettleRoster(const SettleRosterOp& op);
  RosterState CurrentRoster() const;
  void SaveRoster(RosterState state);

  State* const state_;
  const ApplierOptions options_;
  // Of the running command.
  Command command_;
  Outcome outcome_;
  tree::ChangeContext context_;
  const access::IdentitySet* identities_ = nullptr;  // the caller's; of a server's command: none
  uint64_t tree_deletes_left_ = 0;                   // kMaxTreeDelete is for all of the command
  uint64_t deleted_path_bytes_left_ = 0;             // kMaxDeletedPathBytes is too
  ApplyObserver* observer_ = nullptr;
  // Scratch.
  ByteWriter reply_;
  std::vector<tree::Event> events_;
};

}  // namespace synod::statemachine
