#include <gtest/gtest.h>

#include "broker/access/acl_table.h"
#include "broker/cluster/acl_znodes.h"
#include "broker/cluster/cluster_image.h"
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

TEST(AclImage, RefusesAZnodeWithAnyEntryThatItCannotRead) {
  for (const char* data :
       {"null", R"({"version":2,"acls":[]})", R"({"version":1})", R"({"version":1,"acls":[1]})",
        R"({"version":1,"acls":[{"principal":"User:a","operation":"Read","permissionType":"Deny"}]})"})
    EXPECT_FALSE(DecodeAcls(data).ok()) << data;
}

}  // namespace
}  // namespace synod::broker::cluster
