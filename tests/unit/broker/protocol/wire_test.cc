#include "broker/protocol/wire.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/hex.h"

namespace synod::broker::protocol {
namespace {

std::string FromHex(std::string_view hex) { return BytesOfHex(hex); }

std::string Uvarint(uint32_t value) {
  std::string out;
  Writer(&out, true).Uvarint(value);
  return out;
}

TEST(Wire, UvarintsAreTheVectorsOfSection24) {
  const std::pair<uint32_t, std::string_view> kVectors[] = {
      {127, "7f"}, {128, "8001"}, {300, "ac02"}, {16384, "808001"}, {UINT32_MAX, "ffffffff0f"}};
  for (const auto& [value, hex] : kVectors) {
    EXPECT_EQ(Uvarint(value), FromHex(hex));
    EXPECT_EQ(Reader(Uvarint(value), true).Uvarint(), value);
  }
}

TEST(Wire, AUvarintBeyondItsBitsFails) {
  for (const std::string_view hex : {"ffffffff1f", "8080808080", "80", ""}) {
    const std::string bytes = FromHex(hex);
    Reader in(bytes, true);
    in.Uvarint();
    EXPECT_FALSE(in.ok()) << hex;
  }
}

TEST(Wire, ValuesComeBackInBothForms) {
  TopicId id;
  id.bytes = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 255};
  for (const bool flexible : {false, true}) {
    std::string out;
    {
      Writer to(&out, flexible);
      to.Bool(true);
      to.I8(-8);
      to.I16(-16);
      to.I32(-32);
      to.I64(-64);
      to.F64(0.5);
      to.Uuid(id);
      to.String("text");
      to.NullableString(std::optional<std::string>());
      to.Bytes(std::string(1000, 'b'));
      to.NullableBytes(std::optional<std::string>());
      to.List(std::vector<std::string>{"a", ""});
    }
    Reader in(out, flexible);
    EXPECT_TRUE(in.Bool());
    EXPECT_EQ(in.I8(), -8);
    EXPECT_EQ(in.I16(), -16);
    EXPECT_EQ(in.I32(), -32);
    EXPECT_EQ(in.I64(), -64);
    EXPECT_EQ(in.F64(), 0.5);
    EXPECT_EQ(in.Uuid(), id);
    EXPECT_EQ(in.String(), "text");
    EXPECT_EQ(in.NullableString(), std::nullopt);
    EXPECT_EQ(in.Bytes().size(), 1000u);
    EXPECT_EQ(in.NullableBytes(), std::nullopt);
    std::vector<std::string> list;
    EXPECT_TRUE(in.List(&list));
    EXPECT_THAT(list, ::testing::ElementsAre("a", ""));
    EXPECT_TRUE(in.ok());
    EXPECT_EQ(in.remaining(), 0u);
  }
}

TEST(Wire, NullWhereThereIsNoneFails) {
  for (const bool flexible : {false, true}) {
    const std::string null = flexible ? std::string(1, '\0') : std::string(4, '\xff');
    Reader text(null, flexible), bytes(null, flexible), list(null, flexible);
    text.String();
    bytes.Bytes();
    std::vector<int32_t> values;
    list.List(&values);
    EXPECT_FALSE(text.ok() || bytes.ok() || list.ok());
  }
}

// Specification, section 3: a length is checked against the input and the limits before memory is taken for it.
TEST(Wire, ListsPromiseNoMoreThanTheInputAndTheLimitsHold) {
  const std::string bytes = FromHex("00200000") + std::string(3 << 20, 'x');
  Reader many(bytes, false);  // 2 million, and the input would have them
  EXPECT_EQ(many.Count(1, false), 0);
  EXPECT_FALSE(many.ok());

  const std::string five = FromHex("00000005") + "12345", six = FromHex("00000006") + "12345";
  Reader fits(five, false), short_of_one(six, false), heavy(five, false);
  EXPECT_EQ(fits.Count(1, false), 5);
  EXPECT_EQ(short_of_one.Count(1, false), 0);
  EXPECT_EQ(heavy.Count(kArrayBytesMax / 4, false), 0) << "all lists of a message together have a limit in memory";
}

TEST(Wire, TooManyTaggedFieldsFail) {
  const std::string bytes = Uvarint(kTaggedFieldsMax + 1) + std::string(100'000, '\0');
  Reader in(bytes, true);
  in.SkipTags();
  EXPECT_FALSE(in.ok());
}

TEST(Wire, ATaggedValueIsLeftWhereItEnds) {
  std::string out;
  {
    Writer to(&out, true);
    to.TagCount(1);
    const size_t at = to.BeginTag(3);
    to.String(std::string(200, 's'));
    to.I32(7);
    to.EndTag(at);
    to.I8(42);
  }
  Reader in(out, true);
  ASSERT_EQ(in.TagCount(), 1u);
  const Reader::Tag tag = in.EnterTag();
  EXPECT_EQ(tag.number, 3u);
  EXPECT_EQ(in.String().size(), 200u);
  EXPECT_EQ(in.remaining(), 4u) << "it cannot be read beyond";
  in.LeaveTag(tag);
  EXPECT_EQ(in.I8(), 42);
  EXPECT_TRUE(in.ok());
}

}  // namespace
}  // namespace synod::broker::protocol
