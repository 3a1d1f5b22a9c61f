#include "coordinator/migration/mirror/cutover_files.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/mirror/history.h"
#include "coordinator/migration/mirror/plan.h"

namespace synod::mirror {
namespace {

// Long enough for an election in Synod. The command can be run again after that.
constexpr int kFileBatchAttempts = 100;

absl::Status ApplyAndWait(const v1::MirrorBatch& batch, Target* target) {
  for (int attempt = 1;; ++attempt) {
    target->StartApply(batch);
    std::optional<absl::StatusOr<v1::MirrorState>> answer;
    while (!answer) answer = target->AwaitApply(absl::Seconds(1));
    if (!absl::IsUnavailable(answer->status()) || attempt == kFileBatchAttempts) return answer->status();
    target->Pause(absl::Milliseconds(100));
  }
}

}  // namespace

absl::StatusOr<v1::FinishMirrorRequest> MirrorImage(const zkdata::Image& image, Target* target) {
  SYNOD_ASSIGN_OR_RETURN(const v1::MirrorState state, target->Begin(""));
  SYNOD_ASSIGN_OR_RETURN(zkdata::Image stored, target->ReadImage());
  stored.set_zxid(state.position().zxid());
  if (const absl::Status same = CheckSameEnsemble(stored, state.has_position(), image); !same.ok()) {
    return absl::DataLossError(
        absl::StrCat("the files are old copies, or those of another ensemble: ", same.message()));
  }
  SYNOD_ASSIGN_OR_RETURN(auto batches, PlanUpdate(image, zkdata::Difference(stored, image)));
  stored = {};
  uint64_t sequence = state.sequence();
  for (v1::MirrorBatch& batch : batches) {
    batch.set_generation(state.generation());
    batch.set_sequence(++sequence);
    batch.set_finishing(true);
    SYNOD_RETURN_IF_ERROR(ApplyAndWait(batch, target));
  }
  SYNOD_ASSIGN_OR_RETURN(stored, target->ReadImage());
  SYNOD_RETURN_IF_ERROR(CheckStored(image, stored));
  v1::FinishMirrorRequest request;
  request.set_generation(state.generation());
  request.mutable_position()->set_zxid(image.zxid());
  request.mutable_position()->set_digest(image.digest());
  request.set_zxid(image.zxid());
  return request;
}

}  // namespace synod::mirror
