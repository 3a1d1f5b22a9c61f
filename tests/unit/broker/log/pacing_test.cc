// Rolls and deletions are spread over time.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/support/test_executor.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

TEST(Pacing, PartitionsWithEqualTrafficRollAtDifferentTimes) {
  constexpr size_t kSegment = 1 << 20;
  const std::string batch = MakeBatch(1, std::string(kSegment / 16 - 100, 'v'));
  std::map<size_t, int> partitions_by_size;
  for (int partition = 0; partition < 24; ++partition) {
    LogHarness h;
    h.path = absl::StrCat("/logs/t-", partition);
    h.settings.segment_bytes = kSegment;
    h.Open();
    for (int i = 0; i < 33; ++i) h.Append(batch);
    std::vector<std::string> files = h.disk.Files(h.path);
    std::erase_if(files, [](const std::string& file) { return !file.ends_with(".log"); });
    const size_t first = h.disk.Contents(files.at(0)).size();
    EXPECT_TRUE(kSegment / 2 < first + batch.size() && first <= kSegment) << first;
    EXPECT_EQ(h.disk.Contents(files.at(1)).size(), 16 * batch.size());
    EXPECT_LE(++partitions_by_size[first], 6);
  }
}

struct UrgencyGuard final : StallGuard {
  void SetTimeout(absl::Duration) override {}
  bool Flush() override { return true; }
  bool busy() const override { return false; }
  absl::Status status() const override { return absl::OkStatus(); }
  void Reset() override {}
  void SetRemovalsUrgent(bool value) override { urgent = value; }
  bool urgent = false;
};

TEST(Pacing, RemovalsAreUrgentOnlyWhileTheyPileUpOrSpaceIsShort) {
  LogHarness h;
  sim::TestExecutor worker;
  UrgencyGuard guard;
  LogFiles files(&h.disk, &worker, LogFiles::kMaxOpen, &guard);
  const auto urgent_after = [&](int polls) {
    for (int i = 0; i < polls; ++i) files.Poll();
    return guard.urgent;
  };
  h.disk.SetCapacity(1'000'000);
  files.space()->Watch("/logs");
  h.disk.Put("/logs/old", "records");
  files.RemoveLater("/logs/old");
  EXPECT_FALSE(urgent_after(10));
  EXPECT_TRUE(urgent_after(1));
  ASSERT_TRUE(worker.RunOne());
  EXPECT_FALSE(urgent_after(1));
  h.disk.Put("/logs/large", std::string(901'000, 'v'));
  EXPECT_TRUE(urgent_after(1));
}

}  // namespace
}  // namespace synod::broker::log
