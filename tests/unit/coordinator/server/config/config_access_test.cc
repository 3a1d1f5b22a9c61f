// Keys that ask for protection, and --check-config.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "tests/unit/coordinator/server/config/parsed_config.h"
#include "tests/unit/coordinator/server/process.h"

namespace synod::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kEnforcingFile[] = "dataDir=/d\nenforce.auth.enabled=true\nenforce.auth.schemes=digest,ip\n";
constexpr char kListedHash[] = "lK75jTNcA+U9vtVEw5vB51mj/w4=";

TEST(ConfigAccessTest, AProtectionThatIsNotOfferedStopsTheStart) {
  for (const char* line :
       {"sslQuorum=1", "quorum.auth.enableSasl=true", "quorum.auth.learnerRequireSasl=true",
        "quorum.auth.serverRequireSasl=TRUE", "sessionRequireClientSASLAuth=true", "requireClientAuthScheme=sasl",
        "authProvider.1=com.example.Provider", "DigestAuthenticationProvider.enabled=false",
        "DigestAuthenticationProvider.digestAlg=SHA3-256", "enforce.auth.enable=true"}) {
    for (const char* prefix : {"", "zookeeper."}) {
      EXPECT_THAT(Error(absl::StrCat("dataDir=/d\n", prefix, line)), HasSubstr(absl::StrCat("line 2: ", prefix, line)));
    }
  }
}

TEST(ConfigAccessTest, KeysThatTurnNothingOnAreAccepted) {
  EXPECT_THAT(Parsed("dataDir=/d\nsslQuorum=false\nquorum.auth.serverRequireSasl=false\nadmin.forceHttps=false\n"
                     "authProvider.1=org.apache.zookeeper.server.auth.IPAuthenticationProvider\n")
                  .warnings,
              ::testing::IsEmpty());
}

TEST(ConfigAccessTest, SubjectsKeepTheirCommasInLists) {  // A8
  const access::Policy policy = Parsed(
                                    "dataDir=/d\nX509AuthenticationProvider.superUser=CN=root,O=b\n"
                                    "adminUsers=x509:CN=a, O=b\\\\, ip:c,sasl:bob, x509:CN=d:e,OU=f:g,ip:::1\n")
                                    .policy;
  EXPECT_TRUE(policy.admin_users ==
              (std::vector<access::Identity>{
                  {"x509", "CN=a,O=b\\, ip:c"}, {"sasl", "bob"}, {"x509", "CN=d:e,OU=f:g"}, {"ip", "::1"}}));
  EXPECT_TRUE(policy.IsAdministrator(policy.Establish({"x509", "CN=root,O=b"})));
  EXPECT_FALSE(policy.IsAdministrator(policy.Establish({"sasl", "CN=root,O=b"})));
  EXPECT_FALSE(policy.IsAdministrator(policy.Establish({"sasl", "super"})));
}

TEST(ConfigAccessTest, EnforcementWithoutAnAllowListIsAWarning) {
  EXPECT_THAT(Parsed(kEnforcingFile).warnings, ElementsAre(HasSubstr("any password yields a digest identity")));
}

TEST(ConfigAccessTest, TheAllowListIsReadAndNeverShown) {
  const ServerConfig config =
      Parsed(absl::StrCat(kEnforcingFile, "enforce.auth.identities=digest:bob:", kListedHash, ", ip:fd00::/8\n"));
  EXPECT_THAT(config.policy.allowed, ElementsAre(access::Identity{"digest", std::string("bob:") + kListedHash},
                                                 access::Identity{"ip", "fd00::/8"}));
  EXPECT_THAT(config.warnings, ::testing::IsEmpty());
  EXPECT_EQ(config.given.back().second, "(not shown)");
  for (const char* wrong : {"digest:bob:hunter2", "bob:hunter2", "ip:hunter2", "world:anyone", ","}) {
    EXPECT_THAT(Error(absl::StrCat(kEnforcingFile, "enforce.auth.identities=", wrong)),
                AllOf(HasSubstr("enforce.auth.identities"), Not(HasSubstr("hunter2"))));
  }
}

TEST(ConfigAccessTest, TheMigrationSettingTakesTwoValues) {
  EXPECT_TRUE(Parsed(absl::StrCat(kEnforcingFile, "enforce.auth.grpc=warn")).policy.grpc_warns_only);
  EXPECT_FALSE(Parsed(absl::StrCat(kEnforcingFile, "enforce.auth.grpc=enforce")).policy.grpc_warns_only);
  EXPECT_THAT(Error(absl::StrCat(kEnforcingFile, "enforce.auth.grpc=off")), HasSubstr("must be enforce or warn"));
}

TEST(ConfigAccessTest, CheckConfigNamesEveryRefusalAndTheSteps) {
  const testing::TempDirectory directory;
  const std::string file = directory.path() + "/zoo.cfg";
  std::ofstream(file) << kEnforcingFile;
  testing::Process accepted(directory.path(), {"--check-config", file});
  EXPECT_EQ(accepted.Wait(), 0);
  EXPECT_THAT(accepted.Output(), AllOf(HasSubstr("set enforce.auth.grpc=warn"), HasSubstr("zoo.cfg: accepted\n")));
  std::ofstream(file, std::ios::app) << "quorum.auth.enableSasl=true\ngroup.1=1\n";
  testing::Process refused(directory.path(), {"--check-config", file});
  EXPECT_EQ(refused.Wait(), 1);
  EXPECT_THAT(refused.Output(), AllOf(HasSubstr("line 4: quorum.auth.enableSasl=true"), HasSubstr("line 5: group.1=1"),
                                      HasSubstr("step: then remove the refused keys")));
}

}  // namespace
}  // namespace synod::server
