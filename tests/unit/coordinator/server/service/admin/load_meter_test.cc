#include "coordinator/server/service/admin/load_meter.h"

#include <string>

#include "tests/unit/coordinator/server/service/fakes.h"

namespace synod::service::testing {
namespace {

class Metered : public ::testing::Test {
 protected:
  // Calls `one(i)` evenly over 10 seconds.
  void Run(int per_second, absl::FunctionRef<void(int)> one) {
    for (int i = 0; i < 10 * per_second; ++i) {
      if (i % per_second == 0) meter.Advance(absl::Seconds(i / per_second));
      one(i);
    }
  }
  void Get(std::string path, int64_t session = 1) {
    meter.OnRead({SessionId(session), "10.0.0.1"}, GetData{std::move(path)}, reply);
  }
  LoadReport Top(LoadOrder order) { return meter.Report(order, 3, absl::Seconds(10)); }

  LoadMeter meter{true, absl::ZeroDuration()};
  const Reply reply;
};

TEST_F(Metered, EstimatesAPeriodicWorkloadAmongDistinctPaths) {
  Run(20'000, [&](int i) {
    Get(i % 2 == 0 ? "/half" : i % 8 == 1 ? "/eighth" : absl::StrCat("/", i, "/a/b"), 1 + i % 2);
  });
  const LoadReport report = Top(LoadOrder::kReads);
  EXPECT_DOUBLE_EQ(report.total.reads, 20'000);
  ASSERT_EQ(report.paths.size(), 3u);
  EXPECT_EQ(report.paths[0].path, "/half");
  EXPECT_NEAR(report.paths[0].rates.reads, 10'000, 500);
  EXPECT_EQ(report.paths[1].path, "/eighth");
  EXPECT_NEAR(report.paths[1].rates.reads, 2'500, 300);
  EXPECT_LT(report.paths[2].rates.reads, 200);
  ASSERT_EQ(report.clients.size(), 2u);
  EXPECT_NEAR(report.clients[0].rates.reads, 10'000, 500);
}

TEST_F(Metered, ShowsThinlySpreadLoadUnderItsAncestorAndRareWritesExactly) {
  Run(9'000, [&](int i) {
    Get(i % 3 == 0 ? absl::StrCat("/users/", i, "/name") : absl::StrCat("/queue/", i));
    if (i % 9'000 == 7) meter.OnWrite({SessionId(2), ""}, Set("/rare", std::string(1'000'000, 'x')));
  });
  const LoadReport report = Top(LoadOrder::kOperations);
  ASSERT_EQ(report.paths.size(), 3u);
  EXPECT_EQ(report.paths[0].path, "/queue/*");
  EXPECT_NEAR(report.paths[0].rates.reads, 6'000, 300);
  EXPECT_EQ(report.paths[1].path, "/users/*/*");
  EXPECT_NEAR(report.paths[1].rates.reads, 3'000, 300);
  EXPECT_DOUBLE_EQ(Top(LoadOrder::kWrites).paths.at(0).rates.writes, 1);
  EXPECT_EQ(Top(LoadOrder::kBytes).paths.at(0).path, "/rare");
  EXPECT_NEAR(Top(LoadOrder::kBytes).clients.at(0).rates.bytes, 1e6, 5e4);
}

TEST_F(Metered, MemoryIsBoundedWhateverThePaths) {
  const std::string tail = std::string(2'000, 'x') + "/a/b";
  Run(1'000, [&](int i) {
    const std::string path = absl::StrCat("/", i, tail);
    Get(path, i);
    meter.OnWrite({SessionId(i), ""}, Delete(path));
    meter.OnWatch({SessionId(i), ""}, path);
  });
  EXPECT_LT(meter.memory_bytes(), 4u << 20);
  EXPECT_EQ(Top(LoadOrder::kReads).paths.at(0).path.size(), kLoadPathBytesMax + 3);
}

}  // namespace
}  // namespace synod::service::testing
