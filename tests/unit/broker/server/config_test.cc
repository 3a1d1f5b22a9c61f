#include "broker/server/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/topic_config.h"
#include "broker/server/config_completion.h"
#include "broker/server/config_keys.h"
#include "tests/unit/broker/server/kafka_keys.h"

namespace synod::broker::server {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Pair;
using ::testing::StartsWith;

constexpr char kLeast[] =
    "broker.id=1\nlog.dirs=/data\nzookeeper.connect=127.0.0.1:2181\nlisteners=PLAINTEXT://127.0.0.1:9092\n";

absl::StatusOr<BrokerConfig> Parse(const std::string& more, const std::vector<std::string>& overrides = {}) {
  return ParseConfig(absl::StrCat(kLeast, more), overrides, "host.example");
}
// The error of a file with these lines behind four good ones.
std::string ErrorOf(const std::string& more, const std::vector<std::string>& overrides = {}) {
  return std::string(Parse(more, overrides).status().message());
}

// ---- the file ----

TEST(BrokerConfig, OnlyAnOverrideTakesAUnit) {
  const absl::StatusOr<BrokerConfig> config = Parse("", {"group.initial.rebalance.delay.ms=1.5s", "unknown.ms=soon"});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->options.group_initial_rebalance_delay, absl::Milliseconds(1500));
  EXPECT_THAT(ErrorOf("", {"group.initial.rebalance.delay.ms=1G"}), HasSubstr("delay.ms=1G"));
  EXPECT_THAT(ErrorOf("group.initial.rebalance.delay.ms=1.5s\n"), HasSubstr("delay.ms=1.5s"));
}

TEST(BrokerConfig, TheStockFileOfKafkaWorks) {
  absl::StatusOr<BrokerConfig> config = ParseConfig(R"(
broker.id=0
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kafka-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.retention.check.interval.ms=300000
zookeeper.connect=localhost:2181
zookeeper.connection.timeout.ms=18000
group.initial.rebalance.delay.ms=0
)",
                                                    {}, "host.example");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->options.id, BrokerId(0));
  EXPECT_EQ(config->options.log_dirs.at(0), "/tmp/kafka-logs");
  EXPECT_EQ(config->options.group_initial_rebalance_delay, absl::ZeroDuration());
  EXPECT_EQ(config->ensemble, "localhost:2181");
  EXPECT_THAT(config->listeners, ElementsAre(Listener{"PLAINTEXT", "127.0.0.1", 9092}));
  // One line for a reason, however many keys have it.
  EXPECT_THAT(config->warnings, Contains(AllOf(HasSubstr("line 5: socket.send.buffer.bytes="),
                                               HasSubstr("line 6: socket.receive.buffer.bytes="))));
  EXPECT_EQ(config->network_threads, 3U);
  EXPECT_EQ(config->io_threads, 8U);
}

TEST(BrokerConfig, EveryDocumentedKeyIsHonouredOrHasAReason) {
  BrokerConfig config;
  const runtime::KeyTable keys = MakeKeyTable(&config);
  std::vector<std::string> unknown;
  for (absl::string_view name : absl::StrSplit(absl::string_view(kKafkaKeys.data(), kKafkaKeys.size()),
                                               absl::ByAnyChar(" \n"), absl::SkipEmpty())) {
    const std::string key(name);
    const bool known = IsCompleted(key) || IsConnectionKey(key) || keys.HasSetter(key) ||
                       !cluster::ReadTopicDefaults({{key, "1"}}).used.empty() ||
                       keys.Classify(key, "a value").kind != runtime::KeyVerdict::Kind::kUnknown;
    if (!known) unknown.push_back(key);
  }
  EXPECT_THAT(unknown, IsEmpty());
}

TEST(BrokerConfig, OneOfAKeyCountsTheLast) {
  absl::StatusOr<BrokerConfig> config = Parse("num.partitions=3\nnum.partitions=4\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->options.num_partitions, 4);
  EXPECT_THAT(config->warnings, ElementsAre("line 5: num.partitions has no effect: line 6 sets the same key"));
}

TEST(BrokerConfig, AnOverrideCountsMoreThanTheFile) {
  absl::StatusOr<BrokerConfig> config = Parse("num.partitions=3\n", {"num.partitions=5", "broker.id=7"});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->options.num_partitions, 5);
  EXPECT_EQ(config->options.id, BrokerId(7));
  EXPECT_EQ(ErrorOf("", {"num.partitions=x"}), "--override num.partitions=x: must be an integer");
  EXPECT_EQ(ErrorOf("", {"num.partitions"}), "--override num.partitions: must be KEY=VALUE");
}

TEST(BrokerConfig, ErrorsNameLineKeyValueAndWhatToDo) {
  EXPECT_EQ(ErrorOf("\n# more\nnum.partitions=0\n"), "line 7: num.partitions=0: must be between 1 and 2147483647");
  EXPECT_EQ(ErrorOf("delete.topic.enable=yes\n"), "line 5: delete.topic.enable=yes: must be true or false");
  EXPECT_EQ(ErrorOf("synod.messages.level=loud\n"),
            "line 5: synod.messages.level=loud: must be trace, debug, info, warn or error");
  EXPECT_EQ(ErrorOf("synod.messages.level=debug\n"), "");
  EXPECT_EQ(ErrorOf("num.partitions=0x10\n"), "line 5: num.partitions=0x10: must be an integer");
  EXPECT_EQ(ErrorOf("synod.admin.port=70000\n"), "line 5: synod.admin.port=70000: must be between 0 and 65535");
}

TEST(BrokerConfig, AMistypedKeyIsToldWithWhatWasMeant) {
  absl::StatusOr<BrokerConfig> config = Parse("min.insync.replica=2\nwhatever.this.is=1\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->warnings,
              ElementsAre("line 6: whatever.this.is=1: no effect: unknown key",
                          "line 5: min.insync.replica=2: no effect: unknown key; did you mean min.insync.replicas?"));
}

TEST(BrokerConfig, SecretsAreShownToNobody) {
  absl::StatusOr<BrokerConfig> config = Parse("ssl.keystore.password=hunter2\npassword.encoder.secret=hunter2\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(absl::StrJoin(config->warnings, "\n"),
              AllOf(HasSubstr("ssl.keystore.password=(not shown)"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(config->given, Contains(Pair("ssl.keystore.password", "(not shown)")));
}

// ---- keys that change an option ----

struct Honoured {
  const char* line;
  std::function<bool(const BrokerConfig&)> holds;
};

TEST(BrokerConfig, EveryHonouredKeyChangesItsOption) {
  const std::vector<Honoured> keys = {
      {"broker.rack=r1", [](const BrokerConfig& c) { return c.options.rack == "r1"; }},
      {"num.partitions=7", [](const BrokerConfig& c) { return c.options.num_partitions == 7; }},
      {"default.replication.factor=3", [](const BrokerConfig& c) { return c.options.default_replication_factor == 3; }},
      {"min.insync.replicas=2", [](const BrokerConfig& c) { return c.options.min_insync_replicas == 2; }},
      {"max.broker.partitions=50", [](const BrokerConfig& c) { return c.options.max_broker_partitions == 50; }},
      {"auto.create.topics.enable=false", [](const BrokerConfig& c) { return !c.options.auto_create_topics; }},
      {"delete.topic.enable=FALSE", [](const BrokerConfig& c) { return !c.options.delete_topics; }},
      {"unclean.leader.election.enable=true", [](const BrokerConfig& c) { return c.options.unclean_leader_election; }},
      {"auto.leader.rebalance.enable=false", [](const BrokerConfig& c) { return !c.options.auto_leader_rebalance; }},
      {"leader.imbalance.check.interval.seconds=9",
       [](const BrokerConfig& c) { return c.options.leader_rebalance_interval == absl::Seconds(9); }},
      {"synod.absent.replica.wait.ms=-1",
       [](const BrokerConfig& c) { return c.options.absent_replica_wait == absl::InfiniteDuration(); }},
      {"zookeeper.session.timeout.ms=9000",
       [](const BrokerConfig& c) { return c.options.absent_replica_wait == absl::Seconds(9); }},
      {"synod.deleted.topic.retention.ms=0",
       [](const BrokerConfig& c) { return c.options.deleted_topic_retention == absl::ZeroDuration(); }},
      {"synod.link.config.dir=/links", [](const BrokerConfig& c) { return c.link_config_dir == "/links"; }},
      {"synod.link.sync.interval.ms=1000",
       [](const BrokerConfig& c) { return c.options.link_sync_interval == absl::Seconds(1); }},
      {"synod.log.wal.bytes=0", [](const BrokerConfig& c) { return c.wal_bytes == 0; }},
      {"synod.log.sync=false", [](const BrokerConfig& c) { return !c.options.sync_before_ack; }},
      {"replica.lag.time.max.ms=9000",
       [](const BrokerConfig& c) { return c.options.replica_lag_time_max == absl::Seconds(9); }},
      {"replica.fetch.wait.max.ms=90",
       [](const BrokerConfig& c) { return c.options.replica_fetch_wait_max == absl::Milliseconds(90); }},
      {"replica.fetch.max.bytes=9", [](const BrokerConfig& c) { return c.options.replica_fetch_max_bytes == 9; }},
      {"replica.fetch.response.max.bytes=9",
       [](const BrokerConfig& c) { return c.options.replica_fetch_response_max_bytes == 9; }},
      {"replica.high.watermark.checkpoint.interval.ms=90",
       [](const BrokerConfig& c) { return c.options.high_watermark_checkpoint_interval == absl::Milliseconds(90); }},
      {"synod.isr.change.interval.ms=90",
       [](const BrokerConfig& c) { return c.options.isr_change_interval == absl::Milliseconds(90); }},
      {"log.retention.check.interval.ms=90",
       [](const BrokerConfig& c) { return c.options.retention_check_interval == absl::Milliseconds(90); }},
      {"fetch.max.bytes=2048", [](const BrokerConfig& c) { return c.options.fetch_max_bytes == 2048; }},
      {"max.incremental.fetch.session.cache.slots=0",
       [](const BrokerConfig& c) { return c.options.fetch_session_slots == 0; }},
      {"synod.max.fetch.session.partitions=9",
       [](const BrokerConfig& c) { return c.options.fetch_session_partitions == 9; }},
      {"socket.request.max.bytes=2048",
       [](const BrokerConfig& c) { return c.options.socket_request_max_bytes == 2048; }},
      {"group.initial.rebalance.delay.ms=90",
       [](const BrokerConfig& c) { return c.options.group_initial_rebalance_delay == absl::Milliseconds(90); }},
      {"group.min.session.timeout.ms=90",
       [](const BrokerConfig& c) { return c.options.group_session_timeout_min == absl::Milliseconds(90); }},
      {"group.max.session.timeout.ms=9000",
       [](const BrokerConfig& c) { return c.options.group_session_timeout_max == absl::Seconds(9); }},
      {"group.max.size=9", [](const BrokerConfig& c) { return c.options.group_max_size == 9; }},
      {"offsets.retention.minutes=9",
       [](const BrokerConfig& c) { return c.options.offsets_retention == absl::Minutes(9); }},
      {"offset.metadata.max.bytes=9", [](const BrokerConfig& c) { return c.options.offset_metadata_max_bytes == 9; }},
      {"synod.offset.commit.interval.ms=9",
       [](const BrokerConfig& c) { return c.options.offset_commit_interval == absl::Milliseconds(9); }},
      {"max.connections=9", [](const BrokerConfig& c) { return c.connections.policy.broker.connections == 9; }},
      {"connections.max.idle.ms=9000",
       [](const BrokerConfig& c) { return c.connections_max_idle == absl::Seconds(9); }},
      {"connections.max.idle.ms=-1",
       [](const BrokerConfig& c) { return c.connections_max_idle == absl::InfiniteDuration(); }},
      {"zookeeper.session.timeout.ms=9000",
       [](const BrokerConfig& c) { return c.session_timeout == absl::Seconds(9); }},
      {"zookeeper.connection.timeout.ms=9000",
       [](const BrokerConfig& c) { return c.ensemble_within == absl::Seconds(9); }},
      {"synod.disconnect.grace.ms=90",
       [](const BrokerConfig& c) { return c.disconnect_grace == absl::Milliseconds(90); }},
      {"controlled.shutdown.enable=false", [](const BrokerConfig& c) { return !c.controlled_shutdown; }},
      {"synod.admin.enable=false", [](const BrokerConfig& c) { return !c.admin_enabled; }},
      {"synod.admin.address=::1", [](const BrokerConfig& c) { return c.admin_address == "::1"; }},
      {"synod.admin.port=9", [](const BrokerConfig& c) { return c.admin_port == 9; }},
      {"synod.messages.level=warn", [](const BrokerConfig& c) { return c.message_level == "warn"; }},
      {"synod.messages.format=json", [](const BrokerConfig& c) { return c.message_format == "json"; }},
      {"synod.messages.file=/tmp/x", [](const BrokerConfig& c) { return c.message_file == "/tmp/x"; }},
  };
  const absl::StatusOr<BrokerConfig> silent = Parse("");
  ASSERT_TRUE(silent.ok()) << silent.status();
  for (const Honoured& key : keys) {
    absl::StatusOr<BrokerConfig> config = Parse(key.line);
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_TRUE(key.holds(*config)) << key.line;
    EXPECT_FALSE(key.holds(*silent)) << key.line << " is the default: the test shows nothing";
    EXPECT_THAT(config->warnings, IsEmpty()) << key.line;
  }
}

TEST(BrokerConfig, B6WithoutMinInsyncReplicasTheTopicDecides) { EXPECT_EQ(Parse("")->options.min_insync_replicas, 0); }

TEST(BrokerConfig, TheFinestUnitOfRetentionCounts) {
  using Defaults = std::vector<std::pair<std::string, std::string>>;
  EXPECT_EQ(Parse("log.retention.hours=2\n")->options.topic_defaults, (Defaults{{"retention.ms", "7200000"}}));
  EXPECT_EQ(Parse("log.retention.minutes=3\nlog.retention.hours=2\n")->options.topic_defaults,
            (Defaults{{"retention.ms", "180000"}}));
  EXPECT_EQ(Parse("log.retention.hours=2\nlog.retention.ms=5\nlog.retention.minutes=3\n")->options.topic_defaults,
            (Defaults{{"retention.ms", "5"}}));
}

TEST(BrokerConfig, DefaultsOfTopicsAreCheckedToo) {
  EXPECT_THAT(ErrorOf("log.segment.bytes=3\n"), StartsWith("line 5: log.segment.bytes=3: must be "));
  EXPECT_THAT(ErrorOf("log.cleanup.policy=shred\n"), StartsWith("line 5: log.cleanup.policy=shred: must be "));
  // Kafka's files have them, and nothing is lost without.
  absl::StatusOr<BrokerConfig> config = Parse("compression.type=lz4\nlog.flush.interval.messages=1\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->options.topic_defaults, ::testing::ElementsAre(::testing::Pair("compression.type", "lz4")));
  EXPECT_EQ(config->warnings.size(), 1u);
}

TEST(BrokerConfig, BadValuesWithWhichAnEarlierReleaseStartedAreWarnings) {
  for (const char* line : {"compression.type=none", "compression.gzip.level=0", "compression.lz4.level=99",
                           "compression.zstd.level=x", "log.roll.jitter.ms=-1", "max.decompressed.message.bytes=0"}) {
    const absl::StatusOr<BrokerConfig> config = Parse(line);
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_THAT(config->options.topic_defaults, IsEmpty()) << line;
    EXPECT_THAT(config->warnings, ElementsAre(StartsWith(absl::StrCat("line 5: ", line, ": no effect: must be "))));
  }
}

// ---- identity, data, ensemble ----

TEST(BrokerConfig, WithoutAnIdTheEnsembleDrawsOne) {
  EXPECT_EQ(Parse("", {"broker.id=-1"})->options.id, kNoBroker);
  EXPECT_EQ(Parse("", {"broker.id="})->options.id, kNoBroker);
  EXPECT_EQ(Parse("node.id=5\n", {"broker.id="})->options.id, BrokerId(5));
  EXPECT_THAT(ErrorOf("node.id=5\n"), HasSubstr("contradicts broker.id=1"));
  EXPECT_THAT(ErrorOf("broker.id.generation.enable=false\n", {"broker.id=-1"}),
              HasSubstr("give every broker a unique, non-negative ID"));
  // Kafka's rule, which keeps the numbers that people choose apart from those that are drawn.
  EXPECT_THAT(ErrorOf("", {"broker.id=1001"}), HasSubstr("must be between -1 and 1000"));
  EXPECT_EQ(Parse("reserved.broker.max.id=2000\n", {"broker.id=1001"})->options.id, BrokerId(1001));
  EXPECT_EQ(Parse("broker.id.generation.enable=false\n", {"broker.id=1001"})->options.id, BrokerId(1001));
}

TEST(BrokerConfig, LogDirsAreSeparateDirectories) {
  const absl::StatusOr<BrokerConfig> config = Parse(
      "cordoned.log.dirs=/ab//\nsynod.log.dirs.removed=AAAAAAAAAAAAAAAAAAAAAQ\nsynod.log.dir.slow.ms=7\n"
      "synod.log.dir.stall.ms=3\n",
      {"log.dirs=/a/, /ab,a"});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->options.log_dirs, ElementsAre("/a", "/ab", "a"));
  EXPECT_THAT(config->options.cordoned_log_dirs, ElementsAre("/ab"));
  EXPECT_THAT(config->removed_log_dirs, ElementsAre("AAAAAAAAAAAAAAAAAAAAAQ"));
  EXPECT_EQ(config->options.log_dir_slow, absl::Milliseconds(7));
  EXPECT_EQ(config->options.log_dir_stall, absl::Milliseconds(3));
  EXPECT_THAT(Parse("cordoned.log.dirs=*\n")->options.cordoned_log_dirs, ElementsAre("/data"));
  EXPECT_THAT(ErrorOf("", {"log.dirs=/a,//a/."}), HasSubstr("lists /a twice"));
  EXPECT_THAT(ErrorOf("", {"log.dirs=/a/b,/a"}), HasSubstr("/a/b and /a are nested"));
  EXPECT_THAT(ErrorOf("", {"log.dirs=,"}), HasSubstr("at least one directory"));
  EXPECT_THAT(ErrorOf("cordoned.log.dirs=/b\n"), HasSubstr("/b is not in log.dirs"));
  EXPECT_THAT(ErrorOf("synod.log.dirs.removed=/b\n"), HasSubstr("/b is not a directory id"));
}

TEST(BrokerConfig, LogDirsOrLogDirIsRequired) {
  EXPECT_EQ(Parse("log.dir=/other\n")->options.log_dirs.at(0), "/data") << "log.dirs counts more";
  EXPECT_EQ(Parse("log.dir=/other\n", {"log.dirs="})->options.log_dirs.at(0), "/other");
  EXPECT_THAT(ErrorOf("", {"log.dirs="}), StartsWith("log.dirs is missing"));
}

TEST(BrokerConfig, ZookeeperConnectNamesServersAndChroot) {
  absl::StatusOr<BrokerConfig> config = Parse("", {"zookeeper.connect=a:2181, b,[::1]:2183/kafka/one/"});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->ensemble, "a:2181,b:2181,[::1]:2183");
  EXPECT_EQ(config->chroot, "/kafka/one");
  EXPECT_EQ(Parse("", {"zookeeper.connect=a:2181/"})->chroot, "");
  EXPECT_THAT(ErrorOf("", {"zookeeper.connect=a:2181/x,b:2181/x"}), HasSubstr("after the last server"));
  EXPECT_THAT(ErrorOf("", {"zookeeper.connect=a:port"}), HasSubstr("\"a:port\" is not host:port"));
  EXPECT_THAT(ErrorOf("", {"zookeeper.connect=/kafka"}), HasSubstr("must list at least one server"));
  EXPECT_THAT(ErrorOf("", {"zookeeper.connect="}), StartsWith("zookeeper.connect is missing"));
}

TEST(BrokerConfig, AFileForKraftIsToldWhatIsMissing) {
  EXPECT_THAT(ErrorOf("process.roles=broker,controller\n", {"zookeeper.connect="}),
              AllOf(StartsWith("zookeeper.connect is missing"), HasSubstr("KRaft is not supported")));
  EXPECT_THAT(ErrorOf("process.roles=controller\n"), HasSubstr("configures a KRaft controller"));
  absl::StatusOr<BrokerConfig> config = Parse("process.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n",
                                              {"listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->listeners, ElementsAre(Listener{"PLAINTEXT", "127.0.0.1", 9092}));
}

TEST(BrokerConfig, AKraftFileMayAdvertiseItsControllerAndUseAnyId) {
  constexpr char kKraft[] =
      "process.roles=broker,controller\nnode.id=3001\ncontroller.listener.names=CONTROLLER\nlog.dirs=/data\n"
      "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\nshare.coordinator.state.topic.min.isr=1\nzookeeper.connect=z\n"
      "advertised.listeners=CONTROLLER://localhost:9093,PLAINTEXT://localhost:9092\n";
  const absl::StatusOr<BrokerConfig> config = ParseConfig(kKraft, {}, "host.example");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->options.id, BrokerId(3001));
  ASSERT_EQ(config->endpoints.size(), 1u);
  EXPECT_EQ(config->endpoints[0].port, 9092);
  EXPECT_THAT(config->warnings, Not(Contains(HasSubstr("unknown key"))));
  EXPECT_THAT(ParseConfig(kKraft, {"advertised.listeners=CONTROLLER://a:9093"}, "a").status().message(),
              HasSubstr("lists only controller listeners"));
}

TEST(BrokerConfig, WhatContradictsIsAnError) {
  EXPECT_THAT(ErrorOf("group.min.session.timeout.ms=90000\ngroup.max.session.timeout.ms=80000\n"),
              HasSubstr("must not exceed"));
  EXPECT_THAT(ErrorOf("replica.lag.time.max.ms=100\n"), HasSubstr("must not exceed replica.lag.time.max.ms (100ms)"));
  EXPECT_THAT(ErrorOf("synod.admin.port=9092\n"), HasSubstr("both use port 9092"));
}

// ---- what a file protects ----

TEST(BrokerConfig, WhatWouldOpenWhatTheFileClosesIsAnError) {
  for (const char* line :
       {"authorizer.class.name=org.apache.ranger.RangerKafkaAuthorizer", "create.topic.policy.class.name=a.B",
        "alter.config.policy.class.name=a.B", "zookeeper.ssl.client.enable=yes", "zookeeper.set.acl=true",
        "remote.log.storage.system.enable=true", "config.providers=file", "security.inter.broker.protocol=SSL"}) {
    EXPECT_THAT(ErrorOf(line), StartsWith(absl::StrCat("line 5: ", line, ": "))) << line;
  }
  // The same keys as they are by default ask for nothing.
  absl::StatusOr<BrokerConfig> config =
      Parse("authorizer.class.name=\nzookeeper.set.acl=false\nzookeeper.ssl.client.enable=false\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->warnings, IsEmpty());
}

// A16. tests/security/broker_znodes_test.py checks the znodes themselves.
TEST(BrokerConfig, ProtectingZnodesNeedsAnIdentity) {
  EXPECT_THAT(ErrorOf("zookeeper.set.acl=true\nzookeeper.ssl.client.enable=true\n"), HasSubstr("needs an identity"));
  absl::StatusOr<BrokerConfig> config = Parse("zookeeper.set.acl=true\nsynod.zookeeper.auth.file=/a\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_TRUE(config->ensemble_set_acl);
}

TEST(BrokerConfig, KeysThatShutClientsOutStopTheStart) {
  for (const char* line :
       {"ssl.client.auth=required", "listener.name.plaintext.ssl.client.auth=required", "security.protocol=SASL_SSL",
        "max.connections.per.ip=0", "max.connections.per.ip.overrides=a:x,10.0.0.9:0",
        "max.connections.per.ip.overrides=name:0", "authorizer.zookeeper.ssl.client.enable=true"}) {
    EXPECT_THAT(ErrorOf(line), StartsWith(absl::StrCat("line 5: ", line, ": "))) << line;
  }
  EXPECT_THAT(ErrorOf("controller.listener.names=CONTROLLER\nlistener.security.protocol.map=CONTROLLER:SSL\n"),
              HasSubstr("CONTROLLER requires SSL"));
  for (const char* lines : {"ssl.client.auth=none", "listener.name.unused.ssl.client.auth=required",
                            "ssl.client.auth=required\nlistener.name.plaintext.ssl.client.auth=none",
                            "security.protocol=PLAINTEXT", "max.connections.per.ip=100"}) {
    EXPECT_EQ(ErrorOf(lines), "") << lines;
  }
}

TEST(BrokerConfig, ReadsConsumerGroupsAndConnectionLimits) {
  const absl::StatusOr<BrokerConfig> config = Parse(R"(
group.consumer.min.session.timeout.ms=6000
group.consumer.session.timeout.ms=7000
group.consumer.assignors=org.apache.kafka.coordinator.group.assignor.RangeAssignor
group.consumer.migration.policy=UPGRADE
replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
max.connections.per.ip.overrides=[::1]:0, name:4
listener.name.plaintext.max.connection.creation.rate=5
)");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->warnings, IsEmpty());
  const ConsumerGroupOptions& groups = config->options.consumer_groups;
  EXPECT_EQ(groups.session_timeout.value, absl::Seconds(7));
  EXPECT_THAT(groups.assignors, ElementsAre("range"));
  EXPECT_TRUE(groups.upgrade && !groups.downgrade && config->options.rack_aware_fetch);
  EXPECT_THAT(config->connections.policy.overrides, ElementsAre(Pair("0:0:0:0:0:0:0:1", 0)));
  EXPECT_THAT(config->connections.named_overrides, ElementsAre(Pair("name", 4)));
  EXPECT_EQ(config->connections.policy.listeners.at("PLAINTEXT").rate, 5);
}

TEST(BrokerConfig, BadValuesThatEarlierReleasesIgnoredOnlyWarn) {
  for (const std::string line :
       {"group.consumer.assignors=a.B", "replica.selector.class=a.B", "max.connections.per.ip=x",
        "group.consumer.max.session.timeout.ms=1", "group.consumer.heartbeat.interval.ms=50000",
        "group.share.delivery.count.limit=1", "group.share.record.lock.duration.ms=2000",
        "group.share.heartbeat.interval.ms=50000"}) {
    const absl::StatusOr<BrokerConfig> config = Parse(line);
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_THAT(config->warnings, ElementsAre(HasSubstr(line.substr(0, line.find('=')))));
  }
}

}  // namespace
}  // namespace synod::broker::server
