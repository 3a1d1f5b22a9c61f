#include "tests/chaos/campaign/operator_actions.h"

#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"

namespace synod::testing {

absl::Status OperatorActions::AddSpare() {
  const int id = cluster_->spare_id();
  SYNOD_RETURN_IF_ERROR(cluster_->StartServer(id));
  Begin(id, {{"ensemble", "add", absl::StrCat(id), cluster_->peer_line(id)}, Listed::kParticipant},
        {{"ensemble", "remove", absl::StrCat(id)}, Listed::kAbsent});
  return absl::OkStatus();
}

void OperatorActions::Remove(int id) {
  Begin(id, {{"ensemble", "remove", absl::StrCat(id)}, Listed::kAbsent},
        {{"ensemble", "add", absl::StrCat(id), cluster_->peer_line(id)}, Listed::kParticipant});
}

void OperatorActions::Demote(int id) {
  Begin(id, {{"ensemble", "demote", absl::StrCat(id)}, Listed::kObserver},
        {{"ensemble", "promote", absl::StrCat(id)}, Listed::kParticipant});
}

void OperatorActions::Begin(int id, Step change, Step undo) {
  server_ = id;
  step_ = std::move(change);
  undo_ = std::move(undo);
  change_.emplace(*cluster_, step_.command);
}

void OperatorActions::Backup() { backup_.emplace(*cluster_, std::vector<std::string>{"backup", backup_file()}); }

absl::Status OperatorActions::Finish() {
  if (changing()) SYNOD_RETURN_IF_ERROR(FinishChange());
  return backing_up() ? FinishBackup() : absl::OkStatus();
}

absl::Status OperatorActions::Complete(const Step& step) {
  SYNOD_RETURN_IF_ERROR(RunUntilAccepted(*cluster_, step.command).status());
  SYNOD_ASSIGN_OR_RETURN(const std::string roster, RunUntilAccepted(*cluster_, {"get", "/zookeeper/config"}));
  Listed listed = Listed::kAbsent;
  for (const absl::string_view line : absl::StrSplit(roster, '\n')) {
    if (absl::StartsWith(line, absl::StrCat("server.", server_, "=")))
      listed = absl::StrContains(line, ":observer") ? Listed::kObserver : Listed::kParticipant;
  }
  if (listed == step.result) return absl::OkStatus();
  return absl::InternalError(
      absl::StrCat("`synod ensemble ", step.command[1], " ", server_, "` succeeded, but the roster is\n", roster));
}

absl::Status OperatorActions::FinishChange() {
  absl::Status first = change_->Wait().status();
  change_.reset();
  if (absl::IsInternal(first)) return first;
  SYNOD_RETURN_IF_ERROR(Complete(step_));
  SYNOD_RETURN_IF_ERROR(Complete(undo_));
  if (server_ != cluster_->spare_id()) return absl::OkStatus();
  // A removed server stays up. The next time, its id returns with an empty disk.
  SYNOD_RETURN_IF_ERROR(cluster_->Terminate(server_));
  cluster_->WipeData(server_);
  return absl::OkStatus();
}

absl::Status OperatorActions::FinishBackup() {
  absl::Status first = backup_->Wait().status();
  backup_.reset();
  if (absl::IsInternal(first)) return first;
  if (!first.ok()) {
    if (std::filesystem::exists(backup_file()))
      return absl::InternalError(absl::StrCat("a failed backup left its file: ", first.message()));
    SYNOD_RETURN_IF_ERROR(RunUntilAccepted(*cluster_, {"backup", backup_file()}).status());
  }
  SYNOD_RETURN_IF_ERROR(ToolRun(*cluster_, {"backup", "--verify", backup_file()}).Wait().status());
  std::filesystem::remove(backup_file());
  return absl::OkStatus();
}

}  // namespace synod::testing
