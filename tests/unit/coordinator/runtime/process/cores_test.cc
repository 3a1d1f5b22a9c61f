#include "coordinator/runtime/process/cores.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace synod::process {
namespace {

class ControlGroupTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }
  void Write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }

  std::string root_ = ::testing::TempDir() + "synod_XXXXXX";
};

TEST_F(ControlGroupTest, TheLowestLimitOfAllAncestorsCountsRoundedUp) {
  EXPECT_EQ(ControlGroupCores(root_), std::nullopt);
  Write("/proc/self/cgroup", "0::/pods/pod/container\n");
  Write("/sys/fs/cgroup/pods/pod/container/cpu.max", "max 100000\n");
  EXPECT_EQ(ControlGroupCores(root_), std::nullopt);
  Write("/sys/fs/cgroup/pods/cpu.max", "800000 100000\n");
  Write("/sys/fs/cgroup/pods/pod/cpu.max", "250000 100000\n");
  EXPECT_EQ(ControlGroupCores(root_), 3U);
}

TEST_F(ControlGroupTest, AContainerOfVersionOneSeesItsGroupAtTheTop) {
  Write("/proc/self/cgroup", "5:cpuset:/docker/a\n4:cpu,cpuacct:/docker/a\n0::/\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(ControlGroupCores(root_), std::nullopt);
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "50000\n");
  EXPECT_EQ(ControlGroupCores(root_), 1U);
}

TEST_F(ControlGroupTest, VersionOneMayListTheControllersInAnotherOrderThanTheirDirectory) {
  Write("/proc/self/cgroup", "4:cpuacct,cpu:/a\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/a/cpu.cfs_period_us", "100000\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/a/cpu.cfs_quota_us", "100000\n");
  std::filesystem::create_directory_symlink("cpu,cpuacct", root_ + "/sys/fs/cgroup/cpu");
  EXPECT_EQ(ControlGroupCores(root_), 1U);
}

TEST(UsableCores, TheVariableOverridesTheAffinity) {
  cpu_set_t before, one;
  ASSERT_EQ(sched_getaffinity(0, sizeof before, &before), 0);
  CPU_ZERO(&one);
  CPU_SET(sched_getcpu(), &one);
  ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);
  setenv("SYNOD_CORES", "16", 1);
  EXPECT_EQ(UsableCores().value(), 16U);
  for (const char* const wrong : {"0", "-1", "2.5", "many"}) {
    setenv("SYNOD_CORES", wrong, 1);
    EXPECT_THAT(std::string(UsableCores().status().message()), ::testing::HasSubstr(wrong));
  }
  unsetenv("SYNOD_CORES");
  EXPECT_EQ(UsableCores().value(), 1U);
  ASSERT_EQ(sched_setaffinity(0, sizeof before, &before), 0);
}

TEST(PoolThreads, TheCoresCapTheKey) {
  EXPECT_EQ(PoolThreads(8, 2), 0U);
  EXPECT_EQ(PoolThreads(8, 3), 1U);
  EXPECT_EQ(PoolThreads(8, 8), 4U);
  EXPECT_EQ(PoolThreads(3, 64), 3U);
  EXPECT_EQ(PoolThreads(0, 64), 0U);
}

}  // namespace
}  // namespace synod::process
