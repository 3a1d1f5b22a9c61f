// B26, B31, B39 and B40 in every state of a small partition. CI writes one record, and the full search two.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <iostream>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/exhaustive/elections/small_partition.h"
#include "tests/support/search_share.h"

namespace synod::broker::search {
namespace {

using controller::Absence;
using ::testing::HasSubstr;

class Search {
 public:
  explicit Search(const Bounds& bounds) {
    Explore(SmallPartition(bounds));
    std::cout << seen_.size() << " states\n";
  }

  // Empty, or the first violation and the steps that lead to it.
  const std::string& failure() const { return failure_; }
  bool compared_logs() const { return compared_logs_; }

 private:
  void Explore(const SmallPartition& state) {
    if (!failure_.empty()) return;
    if (!state.violation().empty() || state.IsStuck()) {
      failure_ = absl::StrCat(state.violation().empty() ? "no leader although all brokers run" : state.violation(),
                              ", after:\n", absl::StrJoin(steps_, "\n"));
      return;
    }
    if (!seen_.insert(std::hash<std::string>()(state.Key())).second) return;
    compared_logs_ |= state.compared_logs();
    state.ForEachSuccessor([this](const char* step, int broker, const SmallPartition& next) {
      steps_.push_back(broker < 0 ? step : absl::StrCat("broker ", broker, " ", step));
      Explore(next);
      steps_.pop_back();
    });
  }

  absl::flat_hash_set<size_t> seen_;  // 64 bits of each key
  std::vector<std::string> steps_;
  std::string failure_;
  bool compared_logs_ = false;
};

Bounds WithFault(DiskFault fault, Absence absence) {
  return {.records = SearchShare(2), .fault = fault, .absence = absence};
}

void ExpectNoLoss(const Bounds& bounds) {
  const Search search(bounds);
  EXPECT_EQ(search.failure(), "");
  EXPECT_TRUE(search.compared_logs());
}

TEST(ElectionSearch, CrashesLoseNothingAndUndoNoDeletion) {
  Bounds bounds = WithFault(DiskFault::kNone, Absence::kWaitIsOver);
  bounds.deletes = true;
  ExpectNoLoss(bounds);
}

TEST(ElectionSearch, AReplacedDiskLosesNothing) { ExpectNoLoss(WithFault(DiskFault::kReplaced, Absence::kWaitIsOver)); }

TEST(ElectionSearch, AnOldDiskLosesNothing) { ExpectNoLoss(WithFault(DiskFault::kOld, Absence::kWaitIsOver)); }

TEST(ElectionSearch, AnUnrecognizedOldDiskLosesNothingIfAbsentReplicasAreAwaited) {
  ExpectNoLoss(WithFault(DiskFault::kOldAndUnrecognized, Absence::kAwaitedForEver));
}

// The stated limit of B31. It also shows that the search can find a loss.
TEST(ElectionSearch, AnUnrecognizedOldDiskBesideAnAbsentReplicaCanLoseARecord) {
  EXPECT_THAT(Search(WithFault(DiskFault::kOldAndUnrecognized, Absence::kWaitIsOver)).failure(),
              HasSubstr("leads without a committed record"));
}

}  // namespace
}  // namespace synod::broker::search
