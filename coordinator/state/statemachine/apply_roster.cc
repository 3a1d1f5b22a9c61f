// Online membership changes (M1, M5). The lines are stored as they come: the serving server has checked them.
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/raft/roster/roster.h"
#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/config_node.h"
#include "coordinator/state/statemachine/settings.h"

namespace synod::statemachine {
namespace {

std::string_view SettingOrEmpty(const State& state, std::string_view name) {
  const auto found = state.texts().find(name);
  return found == state.texts().end() ? std::string_view() : std::string_view(found->second);
}

}  // namespace

Zxid ConfigNodeVersion(const tree::DataTree& tree) {
  std::optional<std::string_view> text;
  SYNOD_CHECK(tree.GetData(access::Caller::Unrestricted(), kConfigPath, &text, nullptr) == tree::Error::kOk);
  return Zxid(roster::ConfigVersion(text.value_or(std::string_view())));
}

bool MayWriteConfigNode(const tree::DataTree& tree, const access::Caller& caller) {
  AclId acl;
  bool admin = false;
  SYNOD_CHECK(tree.GetAcl(access::Caller::Unrestricted(), kConfigPath, &acl, &admin, nullptr) == tree::Error::kOk);
  return caller.Allows(acl, access::kWrite);
}

interfaces::RosterState Applier::CurrentRoster() const {
  return interfaces::RosterState::Decode(SettingOrEmpty(*state_, kRosterSetting));
}

void Applier::SaveRoster(interfaces::RosterState state) {
  state.revision = context_.zxid;
  state_->SetSetting(std::string(kRosterSetting), state.Encode());
}

void Applier::ApplyChangeRoster(const ChangeRosterOp& op) {
  interfaces::RosterState state = CurrentRoster();
  const Zxid version = ConfigNodeVersion(*state_->tree);
  if (op.target.empty()) {
    outcome_.error = tree::Error::kBadArguments;
  } else if (op.revision != state.revision || op.version != version || (state.changing() && !state.stalled)) {
    outcome_.error = tree::Error::kBadVersion;
  } else if (!op.administrator && !MayWriteConfigNode(*state_->tree, context_.caller)) {
    outcome_.error = tree::Error::kNoAuth;
  } else {
    state.version = version;
    state.lines = SettingOrEmpty(*state_, kMembershipSetting);
    state.change = context_.zxid;
    state.target = op.target;
    state.stalled = false;
    SaveRoster(std::move(state));
  }
}

void Applier::ApplySettleRoster(const SettleRosterOp& op) {
  interfaces::RosterState state = CurrentRoster();
  if (!state.changing() || op.change != state.change) {
    outcome_.error = tree::Error::kBadVersion;
    return;
  }
  if (op.result == interfaces::ChangeResult::kCompleted) {
    state.lines = state.target;
    state.version = context_.zxid;
    PublishMembership(state.lines);
  }
  state.stalled = op.result == interfaces::ChangeResult::kStalled;
  if (!state.stalled) {
    state.change = Zxid(0);
    state.target.clear();
  }
  SaveRoster(std::move(state));
}

}  // namespace synod::statemachine
