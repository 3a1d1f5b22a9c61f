// The operator who changes the membership while everything else goes wrong. Nobody ever updates a file.
#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/sim/faults.h"
#include "tests/sim/roster_lines.h"

namespace synod::sim {
namespace {

using consensus::MemberRole;

constexpr uint32_t kNeverStarted = 99;

}  // namespace

void EnsembleFaults::ChangeRoster() {
  SimServer* const leader = cast_->Leader();
  if (leader == nullptr || RotIsPending()) return;
  std::vector<node::Seed> target = leader->node()->Status().roster.servers;
  for (uint64_t edits = dice_.OneIn(2) ? 1 : dice_.Between(2, 6); edits > 0; --edits) {
    const ServerId server = dice_.OneIn(20) ? ServerId(kNeverStarted) : dice_.OneIn(5) ? leader->id() : Any().id();
    const auto listed = std::find_if(target.begin(), target.end(), [&](const auto& s) { return s.server == server; });
    if (listed == target.end()) {
      target.push_back(SeedOf(server.value(), dice_.OneIn(4) ? MemberRole::kLearner : MemberRole::kVoter));
    } else if (dice_.OneIn(6)) {
      listed->address = absl::StrCat("h", server.value(), ":", dice_.Between(1, 8));
    } else if (dice_.OneIn(2)) {
      listed->role = listed->role == MemberRole::kVoter ? MemberRole::kLearner : MemberRole::kVoter;
    } else {
      target.erase(listed);
    }
  }
  RequestRoster(dice_.OneIn(2) ? *leader : Any(), target);
}

void EnsembleFaults::RequestRoster(SimServer& server, const std::vector<node::Seed>& target) {
  const std::optional<Endpoint> endpoint = server.endpoint();
  if (!endpoint) return;
  service::ReconfigureRequest request;
  request.change.members = LinesOf(target);
  request.administrator = true;
  say_(absl::StrCat("ask server ", server.id().value(), " for the roster ",
                    absl::StrReplaceAll(*request.change.members, {{"\n", " "}})));
  auto done = [this](const service::ReconfigureResult& result) {
    say_(absl::StrCat("the roster request ends: ", result.config.empty() ? result.message : "done"));
    ++Count(result.error == roster::Error::kOk ? "roster changes" : "roster changes refused or in doubt");
  };
  endpoint->loop->Post([service = endpoint->service, request, done] { service->Reconfigure(request, done); });
}

// A change that stalled after votes had moved waits for the operator (M5).
void EnsembleFaults::SupersedeStalledChange() {
  if (SimServer* const leader = cast_->Leader()) {
    const node::RosterView roster = leader->node()->Status().roster;
    if (roster.state.stalled) RequestRoster(*leader, roster.servers);
  }
  world_->At(absl::Seconds(1), [this] { SupersedeStalledChange(); });
}

}  // namespace synod::sim
