// A partition whose oldest records are removed by a small retention.bytes and by DeleteRecords requests, or else only
// by a short retention.ms.
//
// The checks, every few milliseconds:
// - Once a deletion was answered, no replica that serves consumers in the current leader epoch starts below it.
// - A leader starts above the highest requested offset only as far as the retention allows. The age of a record is
//   the true one, whatever the servers' clocks say.
// After the faults end, every replica shrinks to the retention. cluster_judge.h checks the records that remain.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/brokers/kafka_client.h"
#include "tests/sim/brokers/producer.h"
#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {

class TrimmedTopic {
 public:
  // `pause`: the longest time between an answer and the next deletion. The brokers must exist.
  TrimmedTopic(const RunParts& parts, NodeNumber self, absl::Duration pause, bool by_time = false);

  bool by_time() const { return by_time_; }
  // To create kTrimmedTopic with.
  std::map<std::string, std::string> Settings() const;
  // Once kTrimmedTopic exists.
  void Start();
  void Stop();
  std::string WhyNotQuiet() const;
  // The feature `agreed.start` is not always in force, so an outdated disk or a failover can undo a deletion.
  void ExpectMixedCluster() { mixed_ = true; }
  int64_t deleted_below() const { return answered_; }
  // A leader's log may have started there, although a later leader's does not.
  int64_t may_be_deleted_below() const { return mixed_ ? std::max(requested_, highest_start_) : dropped_; }

 private:
  void DeleteLater();
  void Delete();
  void Tick();
  void CheckReplica(const SimBroker& host, const StateJudge::PartitionState& state);
  void CheckAges(const SimBroker& host, int64_t start);

  const RunParts parts_;
  const broker::TopicPartition partition_{kTrimmedTopic, 0};
  const absl::Duration pause_;
  const bool by_time_;
  KafkaClient client_;
  SimProducer producer_;
  std::map<int64_t, int64_t> timestamps_;  // of the acknowledged batches that every replica still has, by offset
  int64_t requested_ = 0;
  int64_t answered_ = 0;
  int64_t highest_end_ = 0;
  int64_t highest_start_ = 0;
  uint64_t rollbacks_ = 0;
  int64_t dropped_ = 0;      // the highest start on a full disk
  uint64_t generation_ = 0;  // counts the occasions on which deletions may have been undone
  bool mixed_ = false;
  bool stopped_ = false;
};

}  // namespace synod::sim
