#include <gtest/gtest.h>

#include <cstdint>

#include "broker/log/producer_table.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

TEST(ProducerLimit, ForgetsTheLongestIdleButNoneWithAnOpenTransaction) {
  constexpr auto kLimit = static_cast<int64_t>(ProducerTable::kMaxProducers);
  constexpr int64_t kTransactional = 0;
  constexpr int64_t kActive = 1;
  LogHarness h;
  h.Open();
  BatchHeader open = From(kTransactional, 0, 0);
  open.attributes = BatchHeader::kTransactional;
  h.Append(MakeBatch(1, "v", kNow, open));
  h.Append(MakeBatch(1, "v", kNow, From(kActive, 0, 0)));
  for (int64_t id = 2; id < kLimit + 10; ++id) {
    const BatchHeader fields = id == kLimit / 2 ? From(kActive, 0, 1) : From(id, 0, 0);
    ASSERT_TRUE(h.log->AppendAsLeader(MakeBatch(1, "v", kNow, fields), LeaderEpoch(1), kNow).ok());
  }
  EXPECT_LT(h.log->Producers().size(), ProducerTable::kMaxProducers);
  EXPECT_FALSE(h.log->KnowsProducer(2));
  EXPECT_TRUE(h.log->KnowsProducer(kTransactional));
  EXPECT_TRUE(h.Append(MakeBatch(1, "v", kNow, From(kActive, 0, 1))).duplicate);
}

}  // namespace
}  // namespace synod::broker::log
