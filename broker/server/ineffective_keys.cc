#include "broker/server/ineffective_keys.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace synod::broker::server {
namespace {

struct Row {
  std::string_view key;    // one that ends with '*' stands for all that begin so
  std::string_view as_is;  // values that ask for what is done anyway, parted by '|', in small letters
  std::string_view why;
  bool refused = false;
};

constexpr bool kRefused = true;

constexpr std::string_view kOneLoop = "one loop serves all sockets and partitions; disks have threads of their own";
constexpr std::string_view kKraft =
    "there is no KRaft: the cluster is kept in the ensemble that zookeeper.connect names, and brokers elect their "
    "controller";
constexpr std::string_view kTls = "TLS is not offered in this version, and no listener asks for it";
constexpr std::string_view kSasl = "SASL is not offered in this version, and no listener asks for it";
constexpr std::string_view kTokens = "delegation tokens come with SASL, which is not offered in this version";
constexpr std::string_view kAcls = "nothing is authorized in this version: who can connect may do everything";
constexpr std::string_view kEnsembleTls =
    "connections to the ensemble are not encrypted in this version: keep them on a network of your own, and leave the "
    "key out";
constexpr std::string_view kPolicy =
    "classes of Java are not loaded, so that what the policy forbids would be allowed: leave the key out if that is "
    "right";
constexpr std::string_view kNoJava = "classes of Java are not loaded";
constexpr std::string_view kMetrics = "figures are served at /metrics of the admin door (synod.admin.port)";
constexpr std::string_view kOffsets = "offsets are kept in the ensemble: there is no topic of offsets";
constexpr std::string_view kTransactions = "transactions are not offered in this version";
constexpr std::string_view kNewGroups =
    "groups rebalance by the classic protocol: the new ones of KIP-848 and KIP-932 are not offered";
constexpr std::string_view kQuotas = "client quotas are not supported";
constexpr std::string_view kDynamic = "set replication throttles on the running cluster, with kafka-configs";
constexpr std::string_view kTiered =
    "tiered storage is not offered: records that lie there already could not be read. Leave the key out if there are "
    "none";
constexpr std::string_view kTieredRest = "tiered storage is not offered";
constexpr std::string_view kNoControllerRequests = "the controller sends brokers no requests: all follow the ensemble";
constexpr std::string_view kWaiting = "requests that wait are kept by what they wait for: there is nothing to purge";
constexpr std::string_view kCompaction =
    "one partition after the other is compacted, beside the loop, within a fixed amount of memory";
constexpr std::string_view kConnections = "max.connections bounds all connections together, wherever they come from";
constexpr std::string_view kSockets = "the system sizes the buffers of sockets as they need it";
constexpr std::string_view kPeers = "brokers keep a connection to each other, and reconnect within milliseconds";
constexpr std::string_view kSynced = "records are synced before they are acknowledged, unless synod.log.sync=false";
constexpr std::string_view kFormat = "records are kept in version 2 of the format; older ones are refused";
constexpr std::string_view kPasswords = "no passwords are stored in the cluster";
constexpr std::string_view kRemoved = "Kafka 3 has it no more: listeners and advertised.listeners name hosts and ports";

constexpr Row kTable[] = {
    // who may do what
    {"authorizer.class.name", "", kAcls, kRefused},
    {"super.users", "", kAcls},
    {"allow.everyone.if.no.acl.found", "true", kAcls},
    {"create.topic.policy.class.name", "", kPolicy, kRefused},
    {"alter.config.policy.class.name", "", kPolicy, kRefused},
    {"zookeeper.ssl.client.enable", "false", kEnsembleTls, kRefused},
    {"zookeeper.ssl.*", "", kEnsembleTls},
    {"zookeeper.clientcnxnsocket", "", "the broker has a client of its own"},
    {"zookeeper.set.acl", "false",
     "the cluster's znodes would be open to every client of the ensemble: leave the key out if that is right",
     kRefused},
    {"config.providers*", "", "values like ${file:...} would be taken literally: write them out", kRefused},
    {"security.protocol", "plaintext", "TLS and SASL are not supported: all listeners use plain text", kRefused},
    {"principal.builder.class", "", kNoJava},
    {"security.providers", "", kNoJava},
    {"ssl.*", "", kTls},
    {"sasl.*", "", kSasl},
    {"listener.name.*", "", "listeners have no settings of their own: all speak plain text, with the same limits"},
    {"connections.max.reauth.ms", "0", kSasl},
    {"connection.failed.authentication.delay.ms", "", kSasl},
    {"delegation.token.*", "", kTokens},
    {"password.encoder.*", "", kPasswords},

    // the cluster
    {"process.roles", "", kKraft},
    {"controller.quorum.*", "", kKraft},
    {"controller.performance.*", "", kKraft},
    {"metadata.*", "", kKraft},
    {"broker.heartbeat.interval.ms", "", kKraft},
    {"broker.session.timeout.ms", "", "zookeeper.session.timeout.ms says when a silent broker is given up"},
    {"initial.broker.registration.timeout.ms", "", "zookeeper.connection.timeout.ms says how long a start waits"},
    {"early.start.listeners", "", kKraft},
    {"eligible.leader.replicas.enable", "false", kKraft},
    {"zookeeper.metadata.migration.enable", "false", kKraft},
    {"zookeeper.max.in.flight.requests", "", "writes to the ensemble go in batches, as many as there are"},
    {"control.plane.listener.name", "", kNoControllerRequests},
    {"controller.socket.timeout.ms", "", kNoControllerRequests},
    {"leader.imbalance.per.broker.percentage", "0",
     "every partition goes back to its preferred leader once that has caught up"},
    {"controlled.shutdown.*", "",
     "a broker that leaves says so in its registration, once, and leaderships move at once"},
    {"inter.broker.protocol.version", "", "brokers of one cluster run one version or two neighbouring ones"},
    {"replica.selector.class", "", "consumers read from leaders"},

    // replication
    {"num.replica.fetchers", "", kOneLoop},
    {"num.replica.alter.log.dirs.threads", "", "a broker has one log directory"},
    {"replica.fetch.min.bytes", "1", "followers are sent what there is, at once"},
    {"replica.fetch.backoff.ms", "", kPeers},
    {"replica.socket.*", "", kPeers},
    {"socket.connection.setup.*", "", kPeers},
    {"request.timeout.ms", "", kPeers},

    // the log; what is a topic's setting too is in cluster/topic_setting_table.h
    {"log.flush.*", "", kSynced},
    {"log.message.timestamp.difference.max.ms", "",
     "log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms replace it"},
    {"log.dir.failure.timeout.ms", "", "a broker whose disk fails ends at once"},
    {"num.recovery.threads.per.data.dir", "",
     "logs are recovered one after the other, each from its last synced point"},
    {"log.cleaner.enable", "true", "topics with cleanup.policy=compact are compacted in any case"},
    {"log.cleaner.*", "", kCompaction},
    {"log.message.format.version", "", kFormat},
    {"log.message.downconversion.enable", "false", kFormat},
    {"remote.log.storage.system.enable", "false", kTiered, kRefused},
    {"remote.*", "", kTieredRest},
    {"rlmm.config.*", "", kTieredRest},
    {"rsm.config.*", "", kTieredRest},

    // requests
    {"num.network.threads", "", kOneLoop},
    {"num.io.threads", "", kOneLoop},
    {"background.threads", "", kOneLoop},
    {"queued.max.requests", "", "a connection has one request in work at a time, Produce apart"},
    {"queued.max.request.bytes", "-1", "socket.request.max.bytes bounds what a connection may hold"},
    {"socket.send.buffer.bytes", "-1", kSockets},
    {"socket.receive.buffer.bytes", "-1", kSockets},
    {"socket.listen.backlog.size", "", "the system's limit counts (net.core.somaxconn)"},
    {"max.connection.creation.rate", "", kConnections},
    {"max.connections.per.ip*", "", kConnections},
    {"max.request.partition.size.limit", "", "the size of an answer bounds how many partitions it holds"},
    {"max.incremental.fetch.session.cache.slots", "", "every connection may have a fetch session"},
    {"delete.records.purgatory.purge.interval.requests", "", kWaiting},
    {"fetch.purgatory.purge.interval.requests", "", kWaiting},
    {"producer.purgatory.purge.interval.requests", "", kWaiting},

    // groups and offsets
    {"offsets.topic.*", "", kOffsets},
    {"offsets.commit.*", "", kOffsets},
    {"offsets.load.buffer.size", "", kOffsets},
    {"offsets.retention.check.interval.ms", "", "offsets are looked at now and then; offsets.retention.minutes counts"},
    {"group.coordinator.rebalance.protocols", "classic", kNewGroups},
    {"group.coordinator.*", "", kOneLoop},
    {"group.consumer.*", "", kNewGroups},
    {"group.share.*", "", kNewGroups},
    {"group.streams.*", "", kNewGroups},
    {"share.*", "", kNewGroups},

    // transactions
    {"transaction.*", "", kTransactions},
    {"transactional.id.expiration.ms", "", kTransactions},

    // quotas, metrics
    {"quota.window.*", "", kQuotas},
    {"controller.quota.*", "", kQuotas},
    {"replication.quota.*", "", "replication throttles average over one second"},
    {"leader.replication.throttled.*", "", kDynamic},
    {"follower.replication.throttled.*", "", kDynamic},
    {"replica.alter.log.dirs.io.max.bytes.per.second", "", "a broker has one log directory"},
    {"alter.log.dirs.replication.quota.*", "", "a broker has one log directory"},
    {"client.quota.callback.class", "", kQuotas},
    {"kafka.metrics.*", "", kMetrics},
    {"metric.reporters", "", kMetrics},
    {"metrics.*", "", kMetrics},
    {"auto.include.jmx.reporter", "", kMetrics},
    {"telemetry.max.bytes", "", "clients are not asked for their metrics"},

    // gone since Kafka 3.0, and still in many files
    {"port", "", kRemoved},
    {"host.name", "", kRemoved},
    {"advertised.port", "", kRemoved},
    {"advertised.host.name", "", kRemoved},
};

bool Matches(std::string_view pattern, std::string_view key) {
  if (!pattern.ends_with('*')) return pattern == key;
  pattern.remove_suffix(1);
  return key.starts_with(pattern);
}

// `choices` are parted by '|'.
bool IsOneOf(std::string_view value, std::string_view choices) {
  while (true) {
    const size_t end = std::min(choices.find('|'), choices.size());
    if (absl::EqualsIgnoreCase(absl::string_view(value.data(), value.size()), absl::string_view(choices.data(), end)))
      return true;
    if (end == choices.size()) return false;
    choices.remove_prefix(end + 1);
  }
}

std::string Small(std::string_view text) { return absl::AsciiStrToLower(absl::string_view(text.data(), text.size())); }

}  // namespace

std::optional<Ineffective> WhyIneffective(std::string_view key, std::string_view value) {
  const std::string small = Small(key);
  const auto* found =
      std::find_if(std::begin(kTable), std::end(kTable), [&](const Row& row) { return Matches(row.key, small); });
  if (found == std::end(kTable)) return std::nullopt;
  // A key without a value is not set.
  if (value.empty() || IsOneOf(value, found->as_is)) return Ineffective{};
  return Ineffective{found->why, found->refused};
}

bool IsSecret(std::string_view key) {
  const std::string small = Small(key);
  for (const char* word : {"password", "secret", "jaas", "master.key", "keystore.key", "token.key"}) {
    if (absl::StrContains(small, word)) return true;
  }
  return false;
}

}  // namespace synod::broker::server
