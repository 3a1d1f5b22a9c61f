#include <gtest/gtest.h>

#include "broker/access/acl_table.h"
#include "broker/cluster/acl_znodes.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"

namespace synod::broker::cluster {
namespace {

TEST(AclImage, A14KeepsTheAclsWhenOneTransactionDeletesThemAndTheClusterId) {
  ClusterImage image;
  image.Replace(
      {{"/cluster/id", EncodeClusterId("id"), 0, 1, 1}, {"/kafka-acl/Topic/t", EncodeAcls({{"User:a", "*"}}), 0, 2, 2}},
      2);
  // The transaction arrives in two batches.
  EXPECT_FALSE(image.Apply({{"/kafka-acl/Topic/t", std::nullopt, 0, 0, 3}}, 2).acls);
  EXPECT_FALSE(image.Apply({{"/cluster/id", std::nullopt, 0, 0, 3}}, 3).acls);
  EXPECT_FALSE(image.Replace({}, 4).acls);
  EXPECT_EQ(image.acls().size(), 1U);
  EXPECT_TRUE(image.Apply({{"/cluster/id", EncodeClusterId("id"), 0, 5, 5}}, 5).acls);
  EXPECT_EQ(image.acls().size(), 0U);
}

TEST(AclImage, B20RangesMatchFromTheirFeatureOn) {
  ClusterImage image;
  image.Replace({{"/cluster/id", EncodeClusterId("id"), 0, 1, 1},
                 {"/kafka-acl/Topic/t", EncodeAcls({{"User:a", "10.0.0.0/8"}}), 0, 2, 2},
                 {"/synod/features", EncodeFeatures({"transactions"}), 0, 3, 3}},
                3);
  const auto denied = [&] {
    return image.acls().Judge({"User:a", "10.0.0.1"}, access::ResourceType::kTopic, "t").denied;
  };
  EXPECT_EQ(denied(), 0);
  EXPECT_TRUE(image.Apply({{"/synod/features", EncodeFeatures({"acl.ranges"}), 1, 3, 4}}, 4).acls);
  EXPECT_NE(denied(), 0);
  EXPECT_FALSE(image.Apply({{"/synod/features", std::nullopt, 0, 0, 5}}, 5).acls);
  EXPECT_NE(denied(), 0);
  // As the controller writes it again while a broker is rolled back.
  image.Apply({{"/synod/features", EncodeFeatures({"transactions"}), 0, 6, 6}}, 6);
  EXPECT_NE(denied(), 0);
}

TEST(AclImage, A14DenyRangesMatchWhileTheFeaturesAreMalformed) {
  ClusterImage image;
  image.Replace({{"/cluster/id", EncodeClusterId("id"), 0, 1, 1},
                 {"/kafka-acl/Topic/t", EncodeAcls({{"User:a", "10.0.0.0/8"}}), 0, 2, 2},
                 {"/synod/features", "malformed", 0, 3, 3}},
                3);
  EXPECT_NE(image.acls().Judge({"User:a", "10.0.0.1"}, access::ResourceType::kTopic, "t").denied, 0);
}

TEST(AclImage, RefusesAZnodeWithAnyEntryThatItCannotRead) {
  for (const char* data :
       {"null", R"({"version":3,"acls":[]})", R"({"version":1})", R"({"version":1,"acls":[1]})",
        R"({"version":1,"acls":[{"principal":"User:a","operation":"Read","permissionType":"Deny"}]})"})
    EXPECT_FALSE(DecodeAcls(*ParseAclPath("/kafka-acl/Topic/t"), data).ok()) << data;
}

TEST(AclImage, A14ANameThatNoZnodeCanHaveIsStoredWhereOlderBrokersDenyIt) {
  const auto group = [](const char* name) {
    return access::ResourcePattern{access::ResourceType::kGroup, access::PatternType::kLiteral, name};
  };
  EXPECT_EQ(AclPath(AclHolder(group("a%2Fb"))), "/kafka-acl/Group/a%2Fb");
  for (const char* name : {"/a", ".", "../a", "\n"}) EXPECT_EQ(AclPath(AclHolder(group(name))), "/kafka-acl/Group/*");
  const access::ResourcePattern holder = AclHolder(group("team/a"));
  const std::string path = AclPath(holder);
  EXPECT_EQ(path, "/kafka-acl-extended/prefixed/Group/team");
  const access::AclEntries entries = {{"User:a", "*"}};
  const std::string data = EncodeAcls(entries, {{group("team/a"), entries}});
  EXPECT_TRUE(data.starts_with(R"({"version":2,)")) << data;
  EXPECT_FALSE(DecodeAcls(group("other"), data).ok());

  ClusterImage image;
  image.Replace({{"/cluster/id", EncodeClusterId("id"), 0, 1, 1}, {path, data, 0, 2, 2}}, 2);
  EXPECT_EQ(image.acls().Resources(), (std::vector{group("team/a"), holder}));
  image.Apply({{path, EncodeAcls(entries), 1, 2, 3}}, 3);
  EXPECT_EQ(image.acls().Resources(), std::vector{holder});
}

}  // namespace
}  // namespace synod::broker::cluster
