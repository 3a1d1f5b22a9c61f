#include "coordinator/runtime/net/failure_filter.h"

#include <gtest/gtest.h>

namespace synod::net {
namespace {

TEST(FailureFilterTest, AlternatingReasonsAreAdmittedOncePerOutage) {
  FailureFilter filter;
  for (const bool first : {true, false}) {
    EXPECT_EQ(filter.Admit("refused"), first);
    EXPECT_EQ(filter.Admit("timed out"), first);
  }
  filter.Reset();
  EXPECT_TRUE(filter.Admit("refused"));
}

}  // namespace
}  // namespace synod::net
