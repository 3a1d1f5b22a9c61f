#include "broker/group/znodes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/group/subscription.h"

namespace synod::broker::group {
namespace {

using ::testing::ElementsAre;

TEST(Znodes, AGenerationIsReadAsItWasWritten) {
  Generation generation{.number = 7, .protocol_type = "consumer", .protocol = "range", .leader = "a"};
  MemberFacts member{{"a", "instance"}, "client", "host", absl::Seconds(10), absl::Minutes(5)};
  member.protocols = {{"range", std::string("\0m", 2)}, {"sticky", ""}};
  member.assignment = std::string("\0\1", 2);
  generation.members = {member, {{"b", std::nullopt}}};
  const std::string bytes = EncodeGeneration(generation);
  const auto read = DecodeGeneration(bytes);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->number, 7);
  EXPECT_EQ(read->members.size(), 2u);
  EXPECT_EQ(read->members[0].identity.instance_id, "instance");
  EXPECT_EQ(read->members[0].protocols, member.protocols);
  EXPECT_EQ(read->members[0].assignment, member.assignment);
  EXPECT_EQ(read->members[0].rebalance_timeout, absl::Minutes(5));
  EXPECT_EQ(read->members[1].identity.instance_id, std::nullopt);
  EXPECT_EQ(EncodeGeneration(*read), bytes);
  for (size_t cut = 0; cut < bytes.size(); ++cut) EXPECT_FALSE(DecodeGeneration(bytes.substr(0, cut)).ok()) << cut;
  EXPECT_FALSE(DecodeGeneration("\x02" + bytes.substr(1)).ok()) << "of a later version";
}

TEST(Znodes, DetailsOfACommitAreReadAsTheyWereWritten) {
  CommittedOffset value{1, 12, "with spaces "};
  CommittedOffset read;
  EXPECT_TRUE(DecodeDetails(EncodeDetails(value), &read));
  EXPECT_EQ(read.leader_epoch, 12);
  EXPECT_EQ(read.metadata, "with spaces ");
  for (const char* damaged : {"", "12", "x y"}) EXPECT_FALSE(DecodeDetails(damaged, &read)) << damaged;
}

TEST(Subscription, TopicsAreReadWithBounds) {
  const std::string metadata("\0\3\0\0\0\2\0\1a\0\2bc\xff\xff\xff\xff", 17);
  EXPECT_THAT(*SubscribedTopics(metadata), ElementsAre("a", "bc"));
  for (size_t cut = 0; cut < 13; ++cut) EXPECT_EQ(SubscribedTopics(metadata.substr(0, cut)), std::nullopt) << cut;
  EXPECT_EQ(SubscribedTopics(std::string("\0\0\x7f\xff\xff\xff\0\1a", 9)), std::nullopt) << "more than there can be";
  EXPECT_EQ(SubscribedTopics("json"), std::nullopt);
}

}  // namespace
}  // namespace synod::broker::group
