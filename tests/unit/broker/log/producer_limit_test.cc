#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "broker/log/placeholder.h"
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

TEST(ProducerLimit, APlaceholderCarriesNoBatchAfterItsEnd) {
  ProducerTable early, all;
  const auto append = [](ProducerTable* table, int64_t id, int32_t sequence, int64_t offset) {
    table->Append({.base_offset = offset, .producer_id = id, .producer_epoch = 0, .base_sequence = sequence}, kNow);
  };
  for (ProducerTable* table : {&early, &all}) {
    append(table, 1, 0, 0);
    append(table, 2, 0, 1);
  }
  append(&all, 2, 1, 2);
  for (int64_t id = 3; id < 100; ++id) append(&all, id, id % 2 == 0 ? 0 : 7, id);
  const std::string placeholder = EncodePlaceholder(1, 2, LeaderEpoch(1), all);
  EXPECT_EQ(placeholder, EncodePlaceholder(1, 2, LeaderEpoch(1), early));
  const ProducerTable sent = ProducersAfter(BatchHeader::Decode(placeholder), placeholder);
  ASSERT_EQ(sent.producers().size(), 2u);
  EXPECT_NE(sent.Check({.producer_id = 2, .producer_epoch = 0, .base_sequence = 0}).duplicate, nullptr);
  EXPECT_EQ(sent.producers().at(2).next_sequence, 1);
}

}  // namespace
}  // namespace synod::broker::log
