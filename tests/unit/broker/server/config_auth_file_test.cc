#include "broker/server/config_auth_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::broker::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class AuthFileTest : public ::testing::Test {
 protected:
  absl::StatusOr<BrokerConfig> Load(const std::string& content, mode_t mode = 0600) {
    std::ofstream(path_, std::ios::binary) << content;
    EXPECT_EQ(chmod(path_.c_str(), mode), 0);
    const std::string properties = directory_.path() + "/server.properties";
    std::ofstream(properties) << "log.dirs=/data\nzookeeper.connect=z\nsynod.zookeeper.auth.file=" << path_ << "\n";
    return LoadConfig(properties, {});
  }

  synod::server::testing::TempDirectory directory_;
  const std::string path_ = directory_.path() + "/auth";
};

TEST_F(AuthFileTest, OneLineIsTakenAsItWasTyped) {
  for (const char* content : {"kafka:a b:c ", "kafka:a b:c \n", "\xef\xbb\xbfkafka:a b:c \r\n", "digest:kafka:a b:c ",
                              "kafka:a b:c \r\r\n"}) {
    const absl::StatusOr<BrokerConfig> config = Load(content);
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_EQ(config->ensemble_digest.Reveal(), "kafka:a b:c ");
    EXPECT_TRUE(config->warnings.empty());
  }
}

TEST_F(AuthFileTest, ErrorsNameTheKeyAndNeverTheContent) {
  for (const char* content : {"", "hunter2", ":hunter2", "hunter2:", "a:hunter2\nb:hunter2", "a:hunter2\rb:hunter2",
                              "hunter2:\r\r\n", "\xff\xfek:hunter2"}) {
    EXPECT_THAT(std::string(Load(content).status().message()),
                AllOf(HasSubstr("synod.zookeeper.auth.file=" + path_), Not(HasSubstr("hunter2"))));
  }
  BrokerConfig config;
  for (const std::string& unreadable : {directory_.path() + "/missing", directory_.path()}) {
    config.ensemble_auth_file = unreadable;
    EXPECT_TRUE(absl::IsNotFound(LoadAuthFile(&config))) << unreadable;
  }
}

TEST_F(AuthFileTest, AFileThatEverybodyCanReadDrawsAWarning) {
  const absl::StatusOr<BrokerConfig> config = Load("kafka:hunter2", 0644);
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(absl::StrJoin(config->warnings, "\n"), AllOf(HasSubstr("chmod o-r"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(absl::StrJoin(config->given, "\n", absl::PairFormatter("=")), Not(HasSubstr("hunter2")));
}

}  // namespace
}  // namespace synod::broker::server
