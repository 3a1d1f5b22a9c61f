#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/config_node.h"
#include "coordinator/state/statemachine/settings.h"

namespace synod::statemachine {
namespace {

// Protocol sheet, section 17: what /zookeeper/config holds.
std::string ConfigText(const std::string& membership, Zxid zxid) {
  if (membership.empty()) return {};
  return absl::StrCat(membership, "\nversion=", absl::Hex(zxid.value()));
}

}  // namespace

// L6. A version at or below the one in force changes nothing: two leaders may have proposed the same raise.
void Applier::ApplyRaiseVersion(const RaiseVersionOp& op) {
  if (op.version > state_->counters.version) state_->counters.version = op.version;
}

void Applier::ApplySetSetting(const SetSettingOp& op) {
  if (op.name.empty() || op.name == kMirrorSetting) {
    outcome_.error = tree::Error::kBadArguments;
    return;
  }
  if (op.name.size() > kMaxSettingNameBytes || op.value.size() > command_.max_data_bytes) {
    outcome_.error = tree::Error::kTooLarge;
    return;
  }
  if (op.name != kMembershipSetting) {
    state_->SetSetting(op.name, op.value);
  } else if (CurrentRoster().online()) {
    outcome_.error = tree::Error::kBadVersion;  // M6: a leader proposed its file before it applied the first change
  } else if (ConfigText(op.value, context_.zxid).size() > command_.max_data_bytes) {
    outcome_.error = tree::Error::kTooLarge;
  } else {
    PublishMembership(op.value);
  }
}

void Applier::PublishMembership(const std::string& lines) {
  context_.enforce_quota = false;  // the ensemble's own change
  const tree::Error error = state_->tree->SetData(context_, kConfigPath, ConfigText(lines, context_.zxid), -1, nullptr);
  SYNOD_CHECK(error == tree::Error::kOk) << "the config node is always there";
  state_->SetSetting(std::string(kMembershipSetting), lines);
}

}  // namespace synod::statemachine
