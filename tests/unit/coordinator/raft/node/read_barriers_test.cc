#include "coordinator/raft/node/read_barriers.h"

#include <gtest/gtest.h>

#include <string>

namespace synod::node {
namespace {

TEST(ReadBarriers, ALostLeadershipFailsOnlyTheUnconfirmed) {
  ReadBarriers barriers;
  std::string outcomes;
  for (uint64_t id = 1; id <= 3; ++id) {
    barriers.Add(id, [&outcomes, id](bool ok) { outcomes += std::to_string(id) + (ok ? "+" : "-"); });
  }
  barriers.OnReadIndex({.id = 1, .index = LogIndex(8)});
  barriers.OnReadIndex({.id = 2, .index = LogIndex(7)});
  barriers.FailUnconfirmed();
  barriers.OnReadIndex({.id = 3, .failed = true});
  barriers.OnApplied(LogIndex(6));
  EXPECT_EQ(outcomes, "3-");
  barriers.OnApplied(LogIndex(8));
  EXPECT_EQ(outcomes, "3-2+1+");
}

}  // namespace
}  // namespace synod::node
