#include "coordinator/server/frontdoor/grpc/inspection_access.h"

#include <gtest/gtest.h>

namespace synod::frontdoor {
namespace {

TEST(MayListClients, ACallerOnAnotherMachineMustBeNamedInTheConfiguration) {
  const access::IdentitySet ann = {{"x509", "CN=ann"}};
  EXPECT_TRUE(MayListClients({}, {}, "127.0.0.1"));
  EXPECT_TRUE(MayListClients({}, {}, "::1"));
  EXPECT_FALSE(MayListClients({}, ann, "192.0.2.7"));
  EXPECT_FALSE(MayListClients({.schemes = {"x509"}}, ann, "192.0.2.7"));
  EXPECT_TRUE(MayListClients({.schemes = {"x509"}, .allowed = {{"x509", "CN=ann"}}}, ann, "192.0.2.7"));
  EXPECT_TRUE(MayListClients({.admin_users = {{"x509", "CN=ann"}}}, ann, "192.0.2.7"));
}

}  // namespace
}  // namespace synod::frontdoor
