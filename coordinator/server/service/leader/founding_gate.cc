#include "coordinator/server/service/leader/founding_gate.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::service {
namespace {

constexpr absl::Duration kGateProposalLost = absl::Seconds(1);
constexpr absl::Duration kGateLogInterval = absl::Seconds(30);

}  // namespace

std::string FoundingGate::Encode(size_t voters_needed, absl::Duration fence_wait) {
  if (voters_needed <= 1 && fence_wait <= absl::ZeroDuration()) return "";
  return absl::StrCat(voters_needed, " ", absl::ToInt64Milliseconds(fence_wait));
}

void FoundingGate::Update(std::string_view setting, size_t voters, absl::Duration now) {
  if (setting.empty()) {
    if (std::exchange(closed_, false)) SLOG_INFO("the new ensemble has finished waiting, and serves clients");
    return;
  }
  closed_ = true;
  const std::pair<absl::string_view, absl::string_view> words = absl::StrSplit(Sv(setting), ' ');
  int64_t wait_ms = 0;
  if (!absl::SimpleAtoi(words.first, &voters_needed_) || !absl::SimpleAtoi(words.second, &wait_ms))
    voters_needed_ = SIZE_MAX;  // written by a later release, whose leader will open the gate
  fence_wait_ = absl::Milliseconds(wait_ms);
  if (voters < voters_needed_) {
    majority_since_.reset();
  } else if (!majority_since_) {
    majority_since_ = now;
  }
  if (std::exchange(voters_, voters) == voters && now < next_log_line_) return;
  // No voter is known until the node has started.
  if (voters == 0) return;
  if (majority_since_ && Remaining(now) == absl::ZeroDuration()) return;
  next_log_line_ = now + kGateLogInterval;
  SLOG_WARN("not serving clients: {}", Reason(now));
}

std::optional<std::string> FoundingGate::TakeCommand(absl::Duration now) {
  if (!closed_ || !majority_since_ || Remaining(now) > absl::ZeroDuration() || now < next_proposal_)
    return std::nullopt;
  next_proposal_ = now + kGateProposalLost;
  statemachine::Command command;
  command.operation = statemachine::SetSettingOp{std::string(kSetting), ""};
  return statemachine::EncodeCommand(command);
}

absl::Duration FoundingGate::Remaining(absl::Duration now) const {
  if (!closed_) return absl::ZeroDuration();
  return std::max(majority_since_.value_or(now) + fence_wait_ - now, absl::ZeroDuration());
}

std::string FoundingGate::Reason(absl::Duration now) const {
  if (!closed_) return "";
  if (!majority_since_) {
    return absl::StrCat("the new ensemble has ", voters_, " of the ", voters_needed_,
                        " voters that it needs to serve; start the other servers with empty data directories. If they "
                        "hold old data, or were bootstrapped too, keep one server and run `synod-coordinator --rejoin "
                        "FILE` on the others");
  }
  const absl::Duration remaining = absl::Ceil(Remaining(now), absl::Seconds(1));
  if (remaining == absl::ZeroDuration()) return "the new ensemble serves as soon as its leader commits that it may";
  return absl::StrCat("the restored ensemble waits another ", absl::FormatDuration(remaining),
                      " for the sessions of the previous ensemble to time out");
}

}  // namespace synod::service
