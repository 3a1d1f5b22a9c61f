// The directory store, and the settings of a bucket.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <vector>

#include "coordinator/cli/stores/object_store.h"
#include "coordinator/cli/stores/s3_config.h"
#include "tests/support/temporary_file.h"

namespace synod::stores {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class StoresTest : public ::testing::Test {
 protected:
  ~StoresTest() override { std::filesystem::remove_all(root_); }

  const testing::TemporaryFile file_{""};
  const std::string root_ = file_.path() + ".d";
};

TEST_F(StoresTest, ADirectoryKeepsPrivateFilesAndNoEmptyFolders) {
  const std::unique_ptr<ObjectStore> store = *OpenStore({root_ + "/store"});
  std::vector<std::string> names;
  const auto add = [&names](const std::string& name) {
    names.push_back(name);
    return absl::OkStatus();
  };
  EXPECT_EQ(store->List("a/", add), absl::OkStatus());
  ASSERT_EQ(store->Put("a/b/c", "12345"), absl::OkStatus());
  EXPECT_EQ(store->List("a/", add), absl::OkStatus());
  EXPECT_EQ(names, std::vector<std::string>{"a/b/c"});
  EXPECT_EQ(*store->Get("a/b/c", 2) + *store->Get("a/b/c", 9) + *store->Get("a/b/c", 0), "451234512345");
  EXPECT_EQ(std::filesystem::status(store->Where("a/b/c")).permissions(), std::filesystem::perms(0600));
  for (int i = 0; i < 2; ++i) EXPECT_EQ(store->Delete("a/b/c"), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(store->Get("a/b/c", 0).status()));
  EXPECT_TRUE(std::filesystem::is_empty(root_ + "/store"));
}

TEST_F(StoresTest, WrongLocationsAndSettingsAreRefusedWithoutShowingASecret) {
  const std::string good = "endpoint=http://127.0.0.1:1/\nregion=r\naccess.key.id=i\nsecret.access.key=s3cret\n";
  file_.Replace(good);
  EXPECT_EQ(ReadS3Config(file_.path())->endpoint, "http://127.0.0.1:1");
  EXPECT_EQ((*OpenStore({"s3://b/p", file_.path()}))->Where("x"), "s3://b/p/x");
  for (const char* location : {"", "s3://", "s3:/b", "s3://b/../c", "s3://b/p q", "gs://b", "https://host/b"})
    EXPECT_TRUE(absl::IsInvalidArgument(OpenStore({location, file_.path()}).status())) << location;
  for (const char* line : {"s3cret", "secret.access.key=\"s3cret\"", "session.token=s3cret\\nx: y", "region=",
                           "endpoint=host", "endpoint=https://i:s3cret@host", "endpoint=https://host/bucket"}) {
    file_.Replace(good + line);
    const absl::Status status = ReadS3Config(file_.path()).status();
    EXPECT_THAT(status.ToString(), ::testing::AllOf(HasSubstr(file_.path()), Not(HasSubstr("s3cret")))) << line;
  }
}

}  // namespace
}  // namespace synod::stores
