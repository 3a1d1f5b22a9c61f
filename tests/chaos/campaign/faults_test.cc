#include "tests/chaos/campaign/faults.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace synod::testing {
namespace {

using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

bool Any(const std::string&) { return true; }
bool NotB(const std::string& kind) { return kind != "b"; }

std::set<std::string> NextThree(FaultDeck& deck, Random& random) {
  std::set<std::string> drawn;
  for (int i = 0; i < 3; ++i) drawn.insert(deck.Draw(random, Any));
  return drawn;
}

TEST(FaultDeck, EachKindComesOnceBeforeAnyComesAgain) {
  Random random(1);
  FaultDeck deck({"a", "b", "c"});
  for (int round = 0; round < 20; ++round) EXPECT_THAT(NextThree(deck, random), UnorderedElementsAre("a", "b", "c"));
}

TEST(FaultDeck, OneThatWasImpossibleComesAsSoonAsItCanAndDoesNotMakeUpForTheRest) {
  Random random(1);
  FaultDeck deck({"a", "b", "c"});
  for (int i = 0; i < 10; ++i) EXPECT_NE(deck.Draw(random, NotB), "b");
  EXPECT_THAT(deck.Missing(), UnorderedElementsAre("b"));
  EXPECT_EQ(deck.Draw(random, Any), "b");
  EXPECT_THAT(deck.Missing(), IsEmpty());
  for (int round = 0; round < 5; ++round) EXPECT_THAT(NextThree(deck, random), UnorderedElementsAre("a", "b", "c"));
}

TEST(MayLackDiskSpace, OnlyWhileAFullDiskMeetsAnotherFaultOfTheEnsemble) {
  constexpr int64_t kSecond = 1'000'000'000;
  const auto explained = [](const char* first, const char* second, int64_t from, int64_t until) {
    return MayLackDiskSpace({{first, "", 10 * kSecond, 20 * kSecond}, {second, "", 15 * kSecond, 30 * kSecond}},
                            from * kSecond, until * kSecond);
  };
  EXPECT_TRUE(explained(kFillDisk, "cut-off", 14, 16));
  EXPECT_TRUE(explained(kFillDisk, "cut-off", 21, 21)) << "the free space is not noticed yet";
  EXPECT_FALSE(explained(kFillDisk, "cut-off", 11, 14));
  EXPECT_FALSE(explained(kFillDisk, "cut-off", 23, 24));
  EXPECT_FALSE(explained(kFillDisk, "broker-kill", 16, 17));
  EXPECT_FALSE(explained("broker-fill-disk", "cut-off", 16, 17));
  EXPECT_FALSE(explained("split", "cut-off", 16, 17));
}

TEST(FaultDeck, DrawsNothingIfNothingIsPossible) {
  Random random(1);
  FaultDeck deck({"b"});
  EXPECT_EQ(deck.Draw(random, NotB), "");
  deck.Remove("b");
  EXPECT_EQ(deck.Draw(random, Any), "");
}

}  // namespace
}  // namespace synod::testing
