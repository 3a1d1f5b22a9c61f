// The modes of kafka_load. Each prints one line of JSON, or fails.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace synod::bench {

struct Cluster {
  std::string brokers;                            // host:port,host:port
  std::vector<pid_t> processes;                   // whose processor time is measured
  std::map<std::string, std::string> properties;  // librdkafka's, for the modes topic and produce
};

struct TopicOptions {
  std::string name;
  int32_t partitions = 6;
  int32_t replicas = 3;
  // The first replica of every partition, which leads it; the others follow in turn. -1: as the cluster places them.
  int32_t leader = -1;
  std::vector<int32_t> broker_ids;  // needed with `leader`
};
// Returns when the topic has its leaders.
void CreateTopic(const Cluster& cluster, const TopicOptions& options);

struct ProduceOptions {
  std::string topic;
  size_t message_bytes = 1024;
  double warm_up = 2;  // seconds
  double seconds = 10;
  double megabytes_per_second = 0;  // 0: as fast as it goes
  std::string acks = "all";
  double linger_ms = 5;
  std::string codec = "none";
  int64_t commit_ms = 0;  // RunProduce starts a commit this often; 0: no transactions
};
// Messages that were acknowledged, by time; latency from the call of produce to the answer.
void RunProduce(const Cluster& cluster, const ProduceOptions& options);
// Open loop: each message is due at its time, and its latency counts from there until a consumer of this process has
// it.
void RunLatency(const Cluster& cluster, const ProduceOptions& options);

// Reads every message that the topic has, in order.
void RunConsume(const Cluster& cluster, const std::string& name);

struct CommitOptions {
  std::string topic;
  size_t groups = 16;       // each with a connection of its own
  size_t outstanding = 64;  // requests of one group without an answer
  double warm_up = 2;
  double seconds = 8;
};
// OffsetCommit requests of one partition each; in the end the offsets are read back.
void RunCommits(const Cluster& cluster, const CommitOptions& options);

struct FailoverOptions {
  std::string topic;
  int32_t partitions = 1000;
  pid_t victim = 0;  // gets SIGKILL
};
// From the signal until a message that was produced behind it is acknowledged in every partition.
void RunFailover(const Cluster& cluster, const FailoverOptions& options);
// The same with one Produce request for each broker.
void RunBatchedFailover(const Cluster& cluster, const FailoverOptions& options);
// Writes one message to every partition, and kills nobody.
void FillPartitions(const Cluster& cluster, const FailoverOptions& options);

}  // namespace synod::bench
