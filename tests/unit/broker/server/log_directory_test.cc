#include "broker/server/log_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/log/log_files.h"
#include "broker/log/recovery.h"
#include "tests/support/sim_file.h"

namespace synod::broker::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class LogDirectoryTest : public ::testing::Test {
 protected:
  absl::StatusOr<std::unique_ptr<LogDirectory>> Open(int32_t broker, std::string fresh = "fresh") {
    return LogDirectory::Open(&disk_, "/data/broker", BrokerId(broker), std::move(fresh));
  }
  std::string ErrorOf(int32_t broker) { return std::string(Open(broker).status().message()); }

  sim::SimDisk disk_;
};

TEST_F(LogDirectoryTest, B3TheIdOfADirectoryStaysWithIt) {
  {
    auto directory = Open(1, "first");
    ASSERT_TRUE(directory.ok()) << directory.status();
    EXPECT_EQ((*directory)->identity(), (DirectoryIdentity{kNoBroker, "", "first"}));
    ASSERT_TRUE((*directory)->Save(BrokerId(1), "cluster").ok());
  }
  Random random(1);
  disk_.Crash(&random, sim::CrashKind::kLoseAll);
  auto again = Open(1, "second");
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ((*again)->identity(), (DirectoryIdentity{BrokerId(1), "cluster", "first"}));
}

TEST_F(LogDirectoryTest, TheDowngradeGuardKeepsTheIdentityAndSurvivesASave) {
  ASSERT_TRUE((*Open(1, "first"))->Save(BrokerId(1), "cluster").ok());
  ASSERT_TRUE(log::LogFiles(&disk_).PreventDowngrade("/data/broker/t-0").ok());
  EXPECT_EQ((*Open(-1))->identity(), (DirectoryIdentity{BrokerId(1), "cluster", "first"}));
  ASSERT_TRUE((*Open(1))->Save(BrokerId(1), "other").ok());
  EXPECT_THAT(disk_.Contents("/data/broker/meta.properties"), HasSubstr("\nbroker.id=this directory holds"));
  EXPECT_THAT(ErrorOf(2), HasSubstr("belongs to broker 1"));
}

TEST_F(LogDirectoryTest, B3AWipedOneIsAnotherOne) {
  {
    auto directory = Open(1, "first");
    ASSERT_TRUE((*directory)->Save(BrokerId(1), "cluster").ok());
  }
  ASSERT_TRUE(log::RemoveTree(&disk_, "/data/broker").ok());
  EXPECT_EQ((*Open(1, "second"))->identity().directory_id, "second");
}

TEST_F(LogDirectoryTest, OneBrokerAtATimeAndAlwaysTheSame) {
  auto directory = Open(1);
  ASSERT_TRUE(directory.ok()) << directory.status();
  EXPECT_THAT(ErrorOf(1), HasSubstr("another broker is using this log directory"));
  ASSERT_TRUE((*directory)->Save(BrokerId(1), "cluster").ok());
  directory->reset();
  EXPECT_THAT(ErrorOf(2), AllOf(HasSubstr("belongs to broker 1"), HasSubstr("broker.id is 2")));
  EXPECT_EQ((*Open(-1))->identity().broker, BrokerId(1)) << "a number that was drawn is kept";
}

TEST_F(LogDirectoryTest, NonsenseIsNotTakenForANewDirectory) {
  ASSERT_TRUE(disk_.CreateDirectories("/data/broker").ok());
  ASSERT_TRUE(log::ReplaceFile(&disk_, "/data/broker/meta.properties", "broker.id=one\n", true).ok());
  EXPECT_THAT(ErrorOf(1), HasSubstr("line 1: broker.id=one: must be a non-negative integer"));
}

TEST_F(LogDirectoryTest, B9ReplicasOfADirectoryWithoutMetaPropertiesMoveToQuarantine) {
  const TopicId id{{7}};
  ASSERT_TRUE((*Open(1))->Save(BrokerId(1), "cluster").ok());
  ASSERT_TRUE(disk_.CreateDirectories("/data/broker/t-0").ok());
  disk_.Put("/data/broker/t-0/partition.metadata", log::EncodeMetadata(id));
  ASSERT_TRUE((*Open(1))->Save(BrokerId(1), "cluster").ok());
  EXPECT_TRUE(disk_.IsDirectory("/data/broker/t-0"));
  ASSERT_TRUE(disk_.Remove("/data/broker/meta.properties").ok());
  ASSERT_TRUE((*Open(2))->Save(BrokerId(2), "cluster").ok());
  EXPECT_TRUE(disk_.Exists("/data/broker/quarantine/" + id.ToString() + "/t-0/partition.metadata"));
}

}  // namespace
}  // namespace synod::broker::server
