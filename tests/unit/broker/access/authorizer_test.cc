#include "broker/access/authorizer.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/access/host_address.h"
#include "coordinator/base/random.h"

namespace synod::broker::access {
namespace {

using enum AclOperation;
constexpr Permission kAllow = Permission::kAllow;
constexpr Permission kDeny = Permission::kDeny;
constexpr ResourceType kTopic = ResourceType::kTopic;

class AuthorizerTest : public ::testing::Test {
 protected:
  AuthorizerTest() {
    options_.authorizer = true;
    options_.super_users = {"User:root"};
    table_.SetComplete(true);
  }
  // A name that ends with '+' is a prefix.
  void Add(std::string name, AclEntry entry) {
    const bool prefix = name.ends_with('+');
    if (prefix) name.pop_back();
    const ResourcePattern resource{kTopic, prefix ? PatternType::kPrefixed : PatternType::kLiteral, name};
    acls_[resource].insert(std::move(entry));
    table_.Set(resource, acls_[resource]);
  }
  Operations Granted(std::string_view topic, const char* principal = "User:a", const char* host = "10.0.0.1") {
    return authorizer_.Granted(Subject::Of(principal, host), kTopic, topic);
  }
  bool WritesSome() { return authorizer_.GrantedForSome({"User:a", "10.0.0.1"}, kWrite, kTopic); }

  BrokerOptions options_;
  std::map<ResourcePattern, AclEntries> acls_;
  AclTable table_;
  Authorizer authorizer_{&options_, &table_};
};

TEST_F(AuthorizerTest, A14DenyWinsAndOnlyAllowImplies) {
  Add("t", {"User:a", "*", kRead, kAllow});
  Add("t+", {"User:*", "*", kAlterConfigs, kAllow});
  EXPECT_EQ(Granted("t"), Bit(kRead) | Bit(kDescribe) | Bit(kAlterConfigs) | Bit(kDescribeConfigs));
  Add("*", {"User:a", "10.0.0.1", kRead, kDeny});
  Add("*", {"User:*", "0:0:0:0:0:0:0:1", kAll, kDeny});
  EXPECT_EQ(Granted("t"), Bit(kDescribe) | Bit(kAlterConfigs) | Bit(kDescribeConfigs));
  EXPECT_NE(Granted("t", "User:a", "10.0.0.2") & Bit(kRead), 0);
  EXPECT_EQ(Granted("t", "User:a", "::1"), 0);
  EXPECT_EQ(Granted("t", "User:root", "::1"), kEveryOperation);
  EXPECT_EQ(authorizer_.Granted({"User:a", "10.0.0.2"}, ResourceType::kGroup, "t"), 0);
}

TEST_F(AuthorizerTest, A14TheDefaultAppliesOnlyWhereThereIsNoAclAndAllAreKnown) {
  Add("t+", {"User:b", "*", kRead, kAllow});
  EXPECT_EQ(Granted("u"), 0);
  options_.allow_everyone_if_no_acl = true;
  EXPECT_EQ(Granted("u"), kEveryOperation);
  EXPECT_EQ(Granted("t1"), 0);
  table_.Set({kTopic, PatternType::kPrefixed, "u"}, std::nullopt);
  EXPECT_EQ(Granted("u1"), 0);
  table_.SetComplete(false);
  EXPECT_EQ(Granted("v"), 0);
  EXPECT_FALSE(WritesSome());
}

TEST_F(AuthorizerTest, AProducerIdNeedsOneTopicThatIsNotDenied) {
  Add("abc", {"User:a", "*", kWrite, kAllow});
  EXPECT_TRUE(WritesSome());
  Add("ab+", {"User:*", "*", kAll, kDeny});
  Add("abd+", {"User:a", "*", kWrite, kAllow});
  EXPECT_FALSE(WritesSome());
  Add("a", {"User:a", "*", kWrite, kDeny});
  Add("a+", {"User:a", "*", kAll, kAllow});
  EXPECT_TRUE(WritesSome());
  Add("*", {"User:a", "*", kWrite, kDeny});
  EXPECT_FALSE(WritesSome());
}

TEST_F(AuthorizerTest, TheIndexFindsExactlyThePrefixesOfAName) {
  Random random(1);
  const auto word = [&random] {
    std::string text(random.Between(1, 6), ' ');
    for (char& c : text) c = "ab\xc3"[random.Below(3)];
    return text;
  };
  for (int i = 0; i < 150; ++i) Add(word() + "+", {"User:a", "*", static_cast<AclOperation>(3 + i % 12), kAllow});
  for (int i = 0; i < 2000; ++i) {
    const std::string name = word();
    Operations expected = 0;
    for (const auto& [resource, entries] : acls_) {
      for (const AclEntry& entry : entries) expected |= name.starts_with(resource.name) ? Bit(entry.operation) : 0;
    }
    ASSERT_EQ(table_.Judge({"User:a", ""}, kTopic, name).allowed, expected) << name;
  }
}

TEST_F(AuthorizerTest, RangesMatchOnlyWhenTheyAreSwitchedOn) {
  Add("t", {"User:a", "10.0.0.0/8", kWrite, kAllow});
  Add("t+", {"User:*", "10.1.0.0/16", kAll, kDeny});
  EXPECT_EQ(Granted("t"), 0);
  EXPECT_FALSE(WritesSome());
  const uint64_t generation = table_.generation();
  EXPECT_TRUE(table_.EnableRanges());
  EXPECT_NE(table_.generation(), generation);
  EXPECT_EQ(Granted("t", "User:a", "::ffff:10.255.255.255"), Bit(kWrite) | Bit(kDescribe));
  for (const char* host : {"10.1.0.1", "11.0.0.0", "a00::", ""}) EXPECT_EQ(Granted("t", "User:a", host), 0) << host;
  EXPECT_TRUE(WritesSome());
  Add("*", {"User:*", "0.0.0.0/0", kWrite, kDeny});
  EXPECT_FALSE(WritesSome());
  options_.allow_everyone_if_no_acl = true;
  EXPECT_FALSE(WritesSome());
}

// The answers are those of Kafka 4.4.0.
TEST(AddressRange, AcceptsAndMatchesWhatKafkaDoes) {
  const auto matched = [](const char* text) {
    const std::optional<AddressRange> range = AddressRange::Parse(text);
    if (!range.has_value()) return "refused";
    const bool ipv4 = range->Contains(*AddressRange::OfAddress("127.0.0.1"));
    const bool ipv6 = range->Contains(*AddressRange::OfAddress("::1"));
    return ipv4 && ipv6 ? "both" : ipv4 ? "127.0.0.1" : ipv6 ? "::1" : "neither";
  };
  for (const char* text : {"127.0.0.0/8", "127.9.9.9/8", "127.0.0.1/32", "127.0.0.0/31", "0.0.0.0/0", "127.0.0.0/08",
                           "127.000.000.001/32"})
    EXPECT_STREQ(matched(text), "127.0.0.1") << text;
  for (const char* text : {"::1/128", "::/0", "::/127", "::1/0128", "::1/+128", "::1/-0", "[::1]/128", "::1%1/128",
                           "00000::1/128", "::0.0.0.1/128"})
    EXPECT_STREQ(matched(text), "::1") << text;
  for (const char* text : {"127.0.0.2/31", "10.0.0.0/8", "::2/127", "2001:DB8::/32", "::127.0.0.1/128"})
    EXPECT_STREQ(matched(text), "neither") << text;
  for (const char* text : {"127.0.0.0/33",
                           "127.0.0.0/008",
                           "127.0.0.0/+8",
                           "127.0.0.0/-0",
                           "127.0.0.0/",
                           "/8",
                           "127/8",
                           "0127.0.0.1/32",
                           "127.0.0.256/8",
                           "127.0.0.0/255.0.0.0",
                           "127.0.0.0/8/8",
                           " 127.0.0.0/8",
                           "*/8",
                           "localhost/8",
                           "::1/129",
                           "::1/-1",
                           "::1%/128",
                           "::ffff:127.0.0.0/104",
                           "::ffff:127.0.0.0/8",
                           "::ffff:0:0/80",
                           "::/",
                           ":::/0",
                           "1.2.3.4::/32"})
    EXPECT_STREQ(matched(text), "refused") << text;
}

TEST(CanonicalAddress, HasOneSpellingForEachAddress) {
  EXPECT_EQ(CanonicalAddress("::ffff:10.0.0.1"), "10.0.0.1");
  EXPECT_EQ(CanonicalAddress("::"), "0:0:0:0:0:0:0:0");
  EXPECT_EQ(CanonicalAddress("FE80::00A:1%eth0"), "fe80:0:0:0:0:0:a:1");
  for (const char* text : {"", "*", "host", "1.2.3", "1.2.3.256", "1.2.3.4.", "1.2.3.0/24", ":", "1::2::3", "1:2:3"})
    EXPECT_EQ(CanonicalAddress(text), std::nullopt) << text;
}

}  // namespace
}  // namespace synod::broker::access
