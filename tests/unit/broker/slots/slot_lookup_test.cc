#include "broker/slots/slot_lookup.h"

#include <gtest/gtest.h>

namespace synod::broker::slots {
namespace {

// The first three are vectors of the specification, section 24; the others were computed with Java's String.hashCode.
TEST(SlotLookup, B8GroupsHashToSlotsAsInKafka) {
  EXPECT_EQ(SlotOf("my-group"), 12);
  EXPECT_EQ(SlotOf("g1"), 42);
  EXPECT_EQ(SlotOf("test-consumer-group"), 31);
  EXPECT_EQ(SlotOf(""), 0);
  EXPECT_EQ(SlotOf("polygenelubricants"), 0) << "the hash is the smallest number there is";
  EXPECT_EQ(SlotOf("\xc3\xa9"), 233 % 50);
  EXPECT_EQ(SlotOf("\xf0\x9f\x98\x80"), (0xd83d * 31 + 0xde00) % 50) << "two characters of UTF-16";
  SlotOf("\xf0\x9f");  // cut off: any slot will do
}

}  // namespace
}  // namespace synod::broker::slots
