#include "coordinator/server/backup/digest_check.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::backup {

absl::StatusOr<DigestCheck> DigestCheck::Begin(const Header& header) {
  DigestCheck check;
  check.meta_ = header.meta;
  check.machine_ = std::make_unique<statemachine::StateMachine>();
  if (header.meta.state_machine_version > check.machine_->version_known()) {
    return absl::FailedPreconditionError(absl::StrCat("the server has state-machine version ",
                                                      header.meta.state_machine_version, ", and this program supports ",
                                                      check.machine_->version_known(), "; use a newer Synod"));
  }
  check.loader_ = check.machine_->NewLoader();
  return check;
}

absl::Status DigestCheck::Add(std::string_view records) {
  for (ByteReader in(records); in.remaining() > 0;) {
    const std::string_view key = in.Blob();
    const std::string_view value = in.Blob();
    if (!in.ok() || key.empty()) return absl::DataLossError("the server sent a malformed record");
    SYNOD_RETURN_IF_ERROR(loader_->Add(key, value));
  }
  return absl::OkStatus();
}

std::unique_ptr<statemachine::StateMachine> DigestCheck::TakeState() {
  machine_->Install(std::move(loader_), meta_);
  return std::unique_ptr<statemachine::StateMachine>(static_cast<statemachine::StateMachine*>(machine_.release()));
}

}  // namespace synod::backup
