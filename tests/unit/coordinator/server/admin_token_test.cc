#include "coordinator/server/admin_token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "coordinator/access/schemes.h"

namespace synod::server {
namespace {

class AdminTokenTest : public ::testing::Test {
 protected:
  using Permissions = std::filesystem::perms;
  AdminTokenTest() { std::filesystem::create_directories(directory_); }
  ~AdminTokenTest() override { std::filesystem::remove_all(directory_); }
  void Write(const std::string& text, Permissions permissions = Permissions::owner_all) const {
    std::ofstream(path_) << text;
    std::filesystem::permissions(path_, permissions);
  }

  const std::string directory_ = ::testing::TempDir() + "admin-token-" + std::to_string(getpid());
  const std::string path_ = directory_ + "/synod-admin.token";
};

// A13
TEST_F(AdminTokenTest, IsCreatedOnceAndOnlyItsOwnerReadsIt) {
  const absl::StatusOr<std::string> id = LoadAdminToken(directory_);
  ASSERT_TRUE(id.ok()) << id.status();
  std::string line;
  std::getline(std::ifstream(path_), line);
  EXPECT_THAT(line, ::testing::MatchesRegex("synod-admin:[0-9a-f]{32}"));
  EXPECT_EQ(*id, access::DigestId(line));
  EXPECT_EQ(std::filesystem::status(path_).permissions(), Permissions::owner_read | Permissions::owner_write);
  EXPECT_EQ(LoadAdminToken(directory_).value_or(""), *id);
}

TEST_F(AdminTokenTest, TheOperatorsOwnTokenIsUsed) {
  Write("ops:secret\r\n", Permissions::owner_all | Permissions::group_read);
  EXPECT_EQ(LoadAdminToken(directory_).value_or(""), access::DigestId("ops:secret"));
}

TEST_F(AdminTokenTest, AnEmptyOrPublicTokenProvesNothing) {
  for (const char* text : {"", "\n", "ops:", ":secret", "secret"}) {
    Write(text);
    EXPECT_TRUE(absl::IsFailedPrecondition(LoadAdminToken(directory_).status())) << text;
  }
  Write("ops:secret\n", Permissions::owner_all | Permissions::others_read);
  EXPECT_TRUE(absl::IsFailedPrecondition(LoadAdminToken(directory_).status()));
}

}  // namespace
}  // namespace synod::server
