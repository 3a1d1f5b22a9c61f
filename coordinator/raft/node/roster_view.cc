#include "coordinator/raft/node/roster_view.h"

#include "coordinator/base/server_number.h"
#include "coordinator/raft/roster/roster.h"

namespace synod::node {
namespace {

std::vector<Seed> SeedsOfLines(std::string_view lines) {
  std::vector<Seed> seeds;
  for (const auto& [number, line] : roster::ParseRoster(lines).value_or(roster::Roster())) {
    const auto role = line.observer ? consensus::MemberRole::kLearner : consensus::MemberRole::kVoter;
    seeds.push_back({ServerWithNumber(number), role, roster::PeerAddress(line)});
  }
  return seeds;
}

}  // namespace

const Seed* FindServer(const std::vector<Seed>& servers, ServerId server) {
  for (const Seed& seed : servers) {
    if (seed.server == server) return &seed;
  }
  return nullptr;
}

RosterView RosterView::Of(std::string_view encoded_state, const std::vector<Seed>& file) {
  RosterView view;
  view.state = interfaces::RosterState::Decode(encoded_state);
  view.servers = view.state.online() ? SeedsOfLines(view.state.lines) : file;
  view.target = SeedsOfLines(view.state.target);
  return view;
}

}  // namespace synod::node
