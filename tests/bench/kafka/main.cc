// kafka_load: load by Kafka's protocol against any cluster that speaks it.
//
// What it counts was acknowledged; an error ends the run. One line of JSON per run; scripts/bench.sh makes a table of
// them.
#include <CLI/CLI.hpp>

#include "tests/bench/kafka/modes.h"

namespace synod::bench {
namespace {

int Main(int argc, char** argv) {
  CLI::App app{"Load by Kafka's protocol; prints one line of JSON."};
  app.require_subcommand(1);
  app.fallthrough();
  Cluster cluster;
  app.add_option("--brokers", cluster.brokers, "host:port,host:port")->required();
  app.add_option("--pids", cluster.processes, "Processes whose processor time is measured")->delimiter(',');
  app.add_option("--property", cluster.properties,
                 "KEY VALUE for librdkafka, in the modes topic, produce, failover and fill");
  std::string topic;
  app.add_option("--topic", topic)->required();

  TopicOptions made;
  CLI::App* const create = app.add_subcommand("topic", "Creates a topic and waits for its leaders");
  create->add_option("--partitions", made.partitions)->check(CLI::PositiveNumber)->capture_default_str();
  create->add_option("--replicas", made.replicas)->check(CLI::PositiveNumber)->capture_default_str();
  create->add_option("--leader", made.leader, "Broker that leads all partitions");
  create->add_option("--ids", made.broker_ids, "All brokers; needed with --leader")->delimiter(',');
  create->callback([&] {
    made.name = topic;
    CreateTopic(cluster, made);
  });

  ProduceOptions produced;
  for (const bool latency : {false, true}) {
    CLI::App* const mode =
        latency ? app.add_subcommand("latency", "From a message's time to its consumer, at a steady rate")
                : app.add_subcommand("produce", "Throughput of a producer");
    mode->add_option("--bytes", produced.message_bytes, "Of a message")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
    mode->add_option("--warm-up", produced.warm_up, "Seconds")->capture_default_str();
    mode->add_option("--seconds", produced.seconds)->capture_default_str();
    mode->add_option("--rate", produced.megabytes_per_second, "MB/s; 0: as fast as it goes")->capture_default_str();
    mode->add_option("--acks", produced.acks)->capture_default_str();
    mode->add_option("--linger", produced.linger_ms, "Milliseconds")->capture_default_str();
    mode->add_option("--codec", produced.codec)->capture_default_str();
    if (!latency) mode->add_option("--commit-ms", produced.commit_ms, "Use transactions, and commit this often");
    mode->callback([&, latency] {
      produced.topic = topic;
      latency ? RunLatency(cluster, produced) : RunProduce(cluster, produced);
    });
  }

  app.add_subcommand("consume", "Throughput of a consumer of the whole topic")->callback([&] {
    RunConsume(cluster, topic);
  });

  CommitOptions committed;
  CLI::App* const commits = app.add_subcommand("commits", "Committed offsets per second");
  commits->add_option("--groups", committed.groups)->check(CLI::PositiveNumber)->capture_default_str();
  commits->add_option("--outstanding", committed.outstanding, "Per group")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  commits->add_option("--warm-up", committed.warm_up, "Seconds")->capture_default_str();
  commits->add_option("--seconds", committed.seconds)->capture_default_str();
  commits->callback([&] {
    committed.topic = topic;
    RunCommits(cluster, committed);
  });

  FailoverOptions failed;
  CLI::App* const failover =
      app.add_subcommand("failover", "From the kill of a broker until every partition can be written");
  failover->add_option("--partitions", failed.partitions)->check(CLI::PositiveNumber)->capture_default_str();
  failover->add_option("--victim", failed.victim, "Its process")->required();
  bool batched = false;
  failover->add_flag("--batched", batched, "One request for each broker instead of librdkafka");
  failover->callback([&] {
    failed.topic = topic;
    batched ? RunBatchedFailover(cluster, failed) : RunFailover(cluster, failed);
  });
  CLI::App* const fill = app.add_subcommand("fill", "Writes one message to every partition");
  fill->add_option("--partitions", failed.partitions)->check(CLI::PositiveNumber)->capture_default_str();
  fill->callback([&] {
    failed.topic = topic;
    FillPartitions(cluster, failed);
  });

  CLI11_PARSE(app, argc, argv);
  return 0;
}

}  // namespace
}  // namespace synod::bench

int main(int argc, char** argv) { return synod::bench::Main(argc, argv); }
