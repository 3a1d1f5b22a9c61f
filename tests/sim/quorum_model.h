// When must an ensemble serve although some machines never return? The rule of Raft, without any of the product's code.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace synod::sim {

struct QuorumModel {
  using Voter = std::pair<uint32_t, uint64_t>;  // a server id with its storage id: a new disk is a new member (D10)

  // The running servers whose logs have all that they acknowledged. Any other needs a copy that may be gone (D5, D6).
  std::set<Voter> intact;
  // The voters of each configuration that a running server has had. Any of them may be the one that prevails.
  std::set<std::vector<Voter>> configurations;

  // Then the intact server with the most recent log can be elected, and can commit.
  bool MustServe() const {
    const auto has_majority = [this](const std::vector<Voter>& voters) {
      const auto present = std::ranges::count_if(voters, [this](const Voter& voter) { return intact.contains(voter); });
      return 2 * present > std::ssize(voters);
    };
    return !configurations.empty() && std::ranges::all_of(configurations, has_majority);
  }
};

}  // namespace synod::sim
