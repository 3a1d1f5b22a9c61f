// Three replicas of one partition, and ways to damage them.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_format.h"
#include "broker/cluster/features.h"
#include "broker/replication/log_damage.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {

// Each segment has three batches of one record.
class ReplicaRepairTest : public ::testing::Test {
 protected:
  static constexpr int64_t kRecords = 15;

  static BrokerOptions Options() {
    BrokerOptions options;
    options.topic_defaults = {{"segment.bytes", "3500"}};
    options.replica_lag_time_max = absl::Seconds(2);
    options.scrub_interval = absl::ZeroDuration();
    return options;
  }
  void SetUp() override {
    cluster_.SetFeatures({std::string(cluster::kRepairFeature), std::string(cluster::kAgreedStartFeature),
                          std::string(cluster::kGapsFeature)});
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", {1, 2, 3});
    cluster_.Run(absl::Seconds(1));
    for (int64_t i = 0; i < kRecords; ++i) Write();
    cluster_.Run(2 * cluster_.options.high_watermark_checkpoint_interval);
  }
  void Write() {
    const std::string value = absl::StrFormat("record-%03d-%s", records_.size(), std::string(1000, 'x'));
    const auto sent = cluster_.Send(value);
    ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }));
    ASSERT_TRUE(sent->acknowledged());
    records_[sent->offset] = value;
  }
  static std::string SegmentOf(int64_t offset) { return absl::StrFormat("/data/t-0/%020d.log", offset / 3 * 3); }
  size_t BatchBytes() { return cluster_.disk(3).Contents(SegmentOf(0)).size() / 3; }
  void Flip(int32_t id, int64_t offset, size_t byte = 500) {
    cluster_.disk(id).FlipBit(SegmentOf(offset), static_cast<size_t>(offset % 3) * batch_bytes_ + byte, 0);
  }
  // As a consumer's fetch does.
  void Meet(int32_t id, int64_t offset) {
    std::string out;
    cluster_.Replica(id)->log()->DistrustPageCache();
    ASSERT_TRUE(absl::IsDataLoss(cluster_.Replica(id)->log()->Read(offset, offset + 1, 4000, true, &out).status()));
    cluster_.Replica(id)->CheckInSync();
  }
  void Stop(int32_t id) {
    bool closed = false;
    cluster_.at(id).replicas->CloseCleanly([&](const absl::Status& status) { closed = status.ok(); });
    ASSERT_TRUE(cluster_.RunUntil([&] { return closed; }));
    cluster_.Crash(id, sim::CrashKind::kKeepAll);
  }
  void Remove(int32_t id, int64_t offset) { ASSERT_TRUE(cluster_.disk(id).Remove(SegmentOf(offset)).ok()); }
  void ExpectRepaired() {
    cluster_.Run(absl::Seconds(10));
    // Nothing has read a follower's old records.
    for (int32_t id = 1; id <= 3; ++id) {
      std::string out;
      for (const auto& [offset, value] : records_)
        cluster_.Replica(id)->log()->Read(offset, offset + 1, 4000, true, &out).IgnoreError();
    }
    cluster_.Run(absl::Seconds(10));
    EXPECT_EQ(cluster_.State()->isr.size(), 3u);
    Write();
    for (int32_t id = 1; id <= 3; ++id) {
      EXPECT_EQ(cluster_.Replica(id)->log()->damaged_from(), -1) << "broker " << id;
      EXPECT_EQ(cluster_.Log(id), records_) << "broker " << id;
      EXPECT_TRUE(cluster_.at(id).replicas->quarantined().empty()) << "broker " << id;
      EXPECT_EQ(cluster_.at(id).replicas->unacknowledged_losses(), 0u);
    }
  }

  Partition& Leader() { return *cluster_.Replica(cluster_.State()->leader.value()); }
  Scrubber& ScrubberOf(int32_t id) {
    return cluster_.at(id).replicas->ScrubberOf(cluster_.at(id).replicas->directories().begin()->get());
  }
  void Restart(int32_t id) {
    Stop(id);
    cluster_.Start(id);
  }
  size_t Losses() { return cluster_.at(cluster_.State()->leader.value()).replicas->unacknowledged_losses(); }
  void AcceptGaps() {
    for (const Gap& gap : Leader().damage().repair().Gaps()) Leader().damage().repair().Accept(gap.range);
    cluster_.Run(absl::Seconds(5));
  }

  ReplicaCluster cluster_{1, 3, Options()};
  std::map<int64_t, std::string> records_;
  const size_t batch_bytes_ = 1082;
};

}  // namespace synod::broker::replication
