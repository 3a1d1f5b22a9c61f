#include "coordinator/server/frontdoor/grpc/request_backlog.h"

#include <gtest/gtest.h>

#include <vector>

namespace synod::frontdoor {
namespace {

void AddReads(RequestBacklog* backlog, int count, const service::Operation& operation = service::GetData{"/a"}) {
  service::Request request;
  request.operation = operation;
  backlog->Add(std::vector<service::Request>(count, request));
}

// Takes all that the window allows, then answers it with replies of `bytes`. Returns how many that were.
size_t OneRoundTrip(RequestBacklog* backlog, size_t bytes) {
  size_t taken = 0;
  while (const size_t count = backlog->TakeSlice().size()) taken += count;
  backlog->ReleaseTaken();
  for (size_t i = 0; i < taken; ++i) backlog->OnReply(/*read=*/true, bytes);
  return taken;
}

TEST(RequestBacklogTest, TheWindowDoublesWithSmallRepliesAndShrinksWithLargeOnes) {
  RequestBacklog backlog(4000);
  AddReads(&backlog, 100);
  EXPECT_EQ(OneRoundTrip(&backlog, 10), 8u);
  EXPECT_EQ(OneRoundTrip(&backlog, 10), 16u);
  EXPECT_EQ(OneRoundTrip(&backlog, 1000), 32u);
  EXPECT_EQ(OneRoundTrip(&backlog, 9000), 4u);
  EXPECT_EQ(OneRoundTrip(&backlog, 9000), 1u);
  EXPECT_FALSE(backlog.idle());
}

TEST(RequestBacklogTest, WritesPassTogetherAndAListingEndsItsSlice) {
  RequestBacklog backlog(4000);
  for (uint64_t number = 1; number <= 100; ++number) {
    service::Request write;
    write.sequence = Sequence(number);
    backlog.Add({write});
  }
  AddReads(&backlog, 2, service::GetChildren{"/a"});
  EXPECT_EQ(backlog.TakeSlice().size(), 101u);
  backlog.ReleaseTaken();
  EXPECT_EQ(backlog.size(), 1u);
}

}  // namespace
}  // namespace synod::frontdoor
