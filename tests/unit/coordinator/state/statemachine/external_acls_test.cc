// State-machine version 4: ACLs with the schemes x509 and sasl (A3, L6).
#include "coordinator/state/statemachine/external_acls.h"

#include "tests/unit/coordinator/state/statemachine/harness.h"

namespace synod::statemachine {
namespace {

const access::Acl kForCreator = {{31, "auth", ""}}, kForSubject = {{31, "x509", "CN=a,O=b"}};
const access::IdentitySet kDigestAndSubject = {{"digest", "u:h"}, {"x509", "CN=a,O=b"}};

TEST(ExternalAcls, OnlyAValidAclThatWouldHoldThemNeedsTheVersion) {
  EXPECT_TRUE(HasExternalAcl(CreateOp{.path = "/a", .acl = kForSubject}, {}));
  EXPECT_TRUE(HasExternalAcl(MultiOp{{CheckOp{"/"}, SetAclOp{"/", kForCreator}}}, {{"sasl", "bob"}}));
  EXPECT_TRUE(HasExternalAcl(TxnOp{.else_ops = {SetAclOp{"/", kForSubject}}}, {}));
  EXPECT_FALSE(HasExternalAcl(CreateOp{"/a"}, kDigestAndSubject));
  EXPECT_FALSE(HasExternalAcl(SetAclOp{"/", kForCreator}, {{"digest", "u:h"}}));
  EXPECT_FALSE(HasExternalAcl(SetAclOp{"/", access::Acl{{31, "x509", "no subject"}}}, {}));
}

// Whatever version is in force, a command of an earlier one has the result that it has on an earlier release.
TEST(ExternalAcls, TheCommandsOwnVersionDecides) {
  EXPECT_EQ(FixUpAtVersion(kForCreator, kDigestAndSubject, 3), (access::Acl{{31, "digest", "u:h"}}));
  EXPECT_EQ(FixUpAtVersion(kForCreator, kDigestAndSubject, 4), (access::Acl{{31, "digest", "u:h"}, kForSubject[0]}));
  EXPECT_FALSE(FixUpAtVersion(kForCreator, {{"sasl", "bob"}}, 3));
  Harness h;
  h.Unary(RaiseVersionOp{4});
  const CreateOp create{.path = "/a", .acl = kForSubject};
  EXPECT_EQ(h.Apply({.operation = create, .version = 3}).error, tree::Error::kInvalidAcl);
  EXPECT_EQ(h.Apply({.operation = create, .version = 4}).error, tree::Error::kOk);
  EXPECT_EQ(h.By({{"x509", "CN=a"}}, SetDataOp{"/a", "1"}).error, tree::Error::kNoAuth);
  EXPECT_EQ(h.By(kDigestAndSubject, SetDataOp{"/a", "1"}).error, tree::Error::kOk);
}

}  // namespace
}  // namespace synod::statemachine
