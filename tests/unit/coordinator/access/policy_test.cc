#include "coordinator/access/policy.h"

#include <gtest/gtest.h>

#include "coordinator/access/schemes.h"

namespace synod::access {
namespace {

IdentitySet UserWith(const char* user_and_password) { return {{"digest", DigestId(user_and_password)}}; }

TEST(PolicyTest, TheDefaultAllowsEverything) {
  EXPECT_TRUE(Policy().Accepts({}));
  EXPECT_EQ(Policy().Decide(Channel::kGrpcMethod, "synod.v1.Ensemble.Transfer", {}), Decision::kAllow);
}

TEST(PolicyTest, OnlyAnEnforcedSchemeCounts) {
  const Policy policy{.schemes = {"digest"}};
  EXPECT_FALSE(policy.Accepts({{"ip", "127.0.0.1"}}));
  EXPECT_TRUE(policy.Accepts(UserWith("anybody:anything")));
}

TEST(PolicyTest, TheAllowListMatchesAsAnAclDoes) {
  const Policy policy{.schemes = {"digest", "ip"},
                      .allowed = {{"digest", DigestId("bob:right")}, {"ip", "10.1.0.0/16"}},
                      .super_digest = DigestId("super:secret")};
  EXPECT_TRUE(policy.Accepts(UserWith("bob:right")));
  EXPECT_FALSE(policy.Accepts(UserWith("bob:wrong")));
  EXPECT_TRUE(policy.Accepts(UserWith("super:secret")));
  EXPECT_TRUE(policy.Accepts({{"ip", "10.1.2.3"}}));
  EXPECT_FALSE(policy.Accepts({{"ip", "10.2.2.3"}}));
}

TEST(PolicyTest, AnOperationThatIsNotInTheTableIsDeniedToEverybody) {
  const Policy policy{.schemes = {"digest"}, .grpc_warns_only = true};
  EXPECT_EQ(policy.Decide(Channel::kGrpcMethod, "synod.v1.Ensemble.New", UserWith("a:b")), Decision::kDeny);
  EXPECT_EQ(policy.Decide(Channel::kHttpRoute, "ruok", UserWith("a:b")), Decision::kDeny);
  EXPECT_EQ(policy.Decide(Channel::kGrpcRequest, "", {}), Decision::kDeny);
}

TEST(PolicyTest, TheMigrationSettingRelaxesGrpcOnly) {
  const Policy policy{.schemes = {"digest"}, .grpc_warns_only = true};
  EXPECT_EQ(policy.Decide(Channel::kGrpcRequest, "create", {}), Decision::kAllowAndWarn);
  EXPECT_EQ(policy.Decide(Channel::kGrpcRequest, "create", UserWith("a:b")), Decision::kAllow);
  EXPECT_EQ(policy.Decide(Channel::kZooKeeperOpcode, "1", {}), Decision::kDeny);
  EXPECT_EQ(policy.Decide(Channel::kAdminCommand, "dump", {}), Decision::kDeny);
}

// A13
TEST(PolicyTest, AdminUsersRestrictsOperatorsAndNobodyElse) {
  const Policy policy{.super_digest = DigestId("super:secret"),
                      .grpc_warns_only = true,
                      .admin_users = {{"digest", DigestId("ops:right")}},
                      .token_digest = DigestId("synod-admin:token")};
  for (const char* administrator : {"super:secret", "ops:right", "synod-admin:token"})
    EXPECT_EQ(policy.Decide(Channel::kGrpcMethod, "synod.v1.Ensemble.Transfer", UserWith(administrator)),
              Decision::kAllow);
  EXPECT_EQ(policy.Decide(Channel::kGrpcMethod, "synod.v1.Ensemble.Transfer", UserWith("ops:wrong")), Decision::kDeny);
  EXPECT_EQ(policy.Decide(Channel::kFourLetterWord, "wchp", {}), Decision::kDeny);
  EXPECT_EQ(policy.Decide(Channel::kGrpcMethod, "synod.v1.Ensemble.Status", {}), Decision::kAllow);
}

TEST(PolicyTest, AnAdministratorIsAcceptedWithoutBeingListed) {
  const Policy policy{
      .schemes = {"ip"}, .allowed = {{"ip", "10.0.0.1"}}, .token_digest = DigestId("synod-admin:token")};
  EXPECT_TRUE(policy.Accepts(UserWith("synod-admin:token")));
  EXPECT_FALSE(policy.Accepts(UserWith("synod-admin:guess")));
  EXPECT_FALSE(Policy().IsAdministrator({{"digest", ""}}));
}

}  // namespace
}  // namespace synod::access
