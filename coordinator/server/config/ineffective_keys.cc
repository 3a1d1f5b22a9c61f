#include "coordinator/server/config/ineffective_keys.h"

namespace synod::server {
namespace {

constexpr bool kFatal = true;

constexpr std::string_view kOneSnapshot =
    "there is one snapshot, which is updated in place, so there is nothing to purge";
constexpr std::string_view kTlsUnused = "no listener uses TLS with this setting";
constexpr std::string_view kSaslClient = "it configures the SASL client of ZooKeeper's Java library";
constexpr std::string_view kPeerSasl =
    "peers do not use SASL; set sslQuorum=true to authenticate them with certificates";
constexpr std::string_view kPeerTlsOff = "neither sslQuorum nor portUnification is true";
constexpr std::string_view kBuiltInProviders =
    "org.apache.zookeeper.server.auth.DigestAuthenticationProvider|"
    "org.apache.zookeeper.server.auth.IPAuthenticationProvider";
constexpr std::string_view kPeerSockets =
    "peer connections are not configurable; servers reconnect within milliseconds";
constexpr std::string_view kPipeline = "there is no request processor pipeline; one event loop processes all requests";
constexpr std::string_view kSockets =
    "one event loop serves all requests, and nio.numWorkerThreads sets the threads for sockets";
constexpr std::string_view kSync = "pending writes are always synced as one batch, without a delay";
constexpr std::string_view kThrottle = "globalOutstandingLimit limits the outstanding requests of each connection";
constexpr std::string_view kConnectThrottle =
    "connections are throttled by a token bucket only, without random drops or weights";
constexpr std::string_view kWatches = "the watch manager is not configurable";
constexpr std::string_view kNoCache = "responses are built directly from the tree and are not cached";
constexpr std::string_view kCatchUp = "logRetainMb sets how much log is retained for followers to catch up";
constexpr std::string_view kLocalSessions = "local sessions are not supported; every session is global";
constexpr std::string_view kTreeDigest = "the tree digest is always computed and compared between servers";
constexpr std::string_view kNoJvm = "there is no Java virtual machine";
constexpr std::string_view kMetrics = "Prometheus metrics have no threads or options of their own";
constexpr std::string_view kAddresses = "multiple peer addresses are not supported";
constexpr std::string_view kPathStats = "per-path request statistics are not supported";
constexpr std::string_view kAdminSnapshot = "the admin server has no snapshot or restore command";
constexpr std::string_view kObservers = "observers replicate the log in the same way as followers";
constexpr std::string_view kHierarchy =
    "hierarchical quorums are not supported; majority quorums would tolerate different failures than this file "
    "specifies";

constexpr runtime::IneffectiveKey kTable[] = {
    // the ensemble
    {"connectToLearnerMasterLimit", "", "there is no time limit for a follower to catch up"},
    {"electionAlg", "3", "leaders are always elected with Raft"},
    {"leaderServes", "yes|true", "the leader always serves clients"},
    {"syncEnabled", "true|yes", "observers always write to disk"},
    {"version", "*", ""},
    {"localSessionsEnabled", "false|no", kLocalSessions},
    {"localSessionsUpgradingEnabled", "false|no", kLocalSessions},
    {"observerMasterPort", "", "observers always replicate from the leader"},
    {"observerMaster.*", "", "observers always replicate from the leader"},
    {"observer.*", "", kObservers},
    {"oraclePath", "", "the quorum oracle is not supported; an ensemble of two servers needs both"},
    {"multiAddress.enabled", "false|no", kAddresses},
    {"multiAddress.*", "", kAddresses},
    {"group.*", "", kHierarchy, kFatal},
    {"weight.*", "", kHierarchy, kFatal},
    {"cnxTimeout", "", kPeerSockets},
    {"quorumCnxnTimeoutMs", "", kPeerSockets},
    {"quorumCnxnThreadsSize", "", kPeerSockets},
    {"quorum.cnxn.threads.size", "", kPeerSockets},
    {"tcpKeepAlive", "", "failed peers are detected by heartbeats"},
    {"electionPortBindRetry", "",
     "there is no separate election port; the server does not start if its peer port is in use"},
    {"fastleader.*", "", "electionTimeoutMin and electionTimeoutMax control elections"},
    {"leaderConnectDelayDuringRetryMs", "", kPeerSockets},
    {"leader.*", "", "the leader applies flow control to each follower automatically"},
    {"learner.*", "", kPeerSockets},
    {"follower.*", "", kPipeline},
    {"sslQuorumReloadCertFiles", "false|no", kPeerTlsOff},
    {"ssl.quorum.allowReverseDnsLookup", "false|no", "certificates are compared with the server.N hosts, never by DNS"},
    {"ssl.quorum.*", "", "neither sslQuorum nor portUnification is true, or TLS does not use this key"},
    {"ensembleAuthName", "", "ensemble name authentication is not supported"},

    // data
    {"autopurge.purgeInterval", "0", kOneSnapshot},
    {"autopurge.*", "", kOneSnapshot},
    {"forceSync", "yes|true", "every write is synced before it is acknowledged; this cannot be turned off"},
    {"fsync.warningthresholdms", "", "a sync that takes 1 s or more is always logged"},
    {"flushDelay", "0", kSync},
    {"maxWriteQueuePollTime", "", kSync},
    {"maxBatchSize", "", kSync},
    {"commitLogCount", "", kCatchUp},
    {"commitLogSize", "", kCatchUp},
    {"snapshotSizeFactor", "", kCatchUp},
    {"forceSnapshotSync", "false", kCatchUp},
    {"txnLogSizeLimitInKb", "", "snapSizeLimitInKb sets the log size that triggers a snapshot"},
    {"snapshot.compression.method", "", "the snapshot is a RocksDB database, and its compression is not configurable"},
    {"snapshot.trust.empty", "false", "a log whose snapshot is missing is never trusted"},
    {"serializeLastProcessedZxid.enabled", "true", "a snapshot always holds the zxid it was taken at"},
    {"db.autocreate", "", "a server that lost its data never votes until it has caught up"},
    {"digest.enabled", "true|yes", kTreeDigest},
    {"closeSessionTxn.enabled", "true|yes", "closing a session always deletes its ephemeral nodes"},
    {"emulate353TTLNodes", "false|no", "TTL nodes always use the format of ZooKeeper 3.5.4 and later"},
    {"jute.maxbuffer.extrasize", "",
     "jute.maxbuffer limits only the data; room for the rest of a request is added automatically"},
    {"maxResponseCacheSize", "", kNoCache},
    {"maxGetChildrenResponseCacheSize", "", kNoCache},
    {"intBufferStartingSizeBytes", "", kNoCache},

    // clients
    {"ssl.*", "", kTlsUnused},
    {"client.certReload", "false|no", kTlsUnused},
    {"fips-mode", "*", ""},
    {"authProvider*", kBuiltInProviders,
     "Java classes are not loaded; the authentication schemes are digest, ip, x509 and sasl", kFatal},
    {"enforce.auth*", "", "the only keys under enforce.auth are enabled, schemes, identities and grpc", kFatal},
    {"DigestAuthenticationProvider.enabled", "true|yes", "digest authentication cannot be disabled", kFatal},
    {"DigestAuthenticationProvider.digestAlg", "sha1|sha-1",
     "only SHA-1 digests are supported; IDs computed with another algorithm would never match", kFatal},
    {"IPAuthenticationProvider.usexforwardedfor", "false|no",
     "the client address is always taken from the connection, never from a header"},
    {"letAnySaslUserDoX", "", "a sasl ACL entry matches only the user that it names"},
    {"requireKerberosConfig", "", "a server with a Krb5LoginModule always needs a usable keytab"},
    {"server.principal", "", kSaslClient},
    {"server.realm", "", kSaslClient},
    {"kerberos.*", "", kSaslClient},
    {"sasl.*", "", kSaslClient},
    {"quorum.auth.enableSasl", "false|no", kPeerSasl, kFatal},
    {"quorum.auth.learnerRequireSasl", "false|no", kPeerSasl, kFatal},
    {"quorum.auth.serverRequireSasl", "false|no", kPeerSasl, kFatal},
    {"quorum.auth.*", "", kPeerSasl},
    {"enableEagerACLCheck", "false|no", "ACLs are checked when a write is applied"},
    {"watchManagerName", "", kWatches},
    {"watcherClean*", "", kWatches},
    {"maxInProcessingDeadWatchers", "", kWatches},
    {"bitHashCacheSize", "", kWatches},
    {"connection_throttle_weight_enabled", "false|no", kConnectThrottle},
    {"connection_throttle_*", "", kConnectThrottle},
    {"connectionFreezeTime", "-1", kConnectThrottle},
    {"connectionDropIncrease", "", kConnectThrottle},
    {"connectionDropDecrease", "", kConnectThrottle},
    {"connectionDecreaseRatio", "", kConnectThrottle},
    {"requestThrottleLimit", "0", kThrottle},
    {"request_throttle_max_requests", "0", kThrottle},
    {"requestThrottle*", "", kThrottle},
    {"request_throttle*", "", kThrottle},
    {"requestStale*", "false|no", kThrottle},
    {"request_stale_*", "false|no", kThrottle},
    {"throttledOpWaitTime", "0", kThrottle},
    {"throttled_op_wait_time", "0", kThrottle},
    {"request.timeout", "", "there is no request timeout; the session timeout applies"},
    {"largeRequestThreshold", "-1", "jute.maxbuffer and the server's memory budget limit the size of pending requests"},
    {"largeRequestMaxBytes", "", "jute.maxbuffer and the server's memory budget limit the size of pending requests"},

    // threads and sockets
    {"serverCnxnFactory", "*", ""},
    {"advancedFlowControlEnabled", "", kSockets},
    {"outstandingHandshake.limit", "", kTlsUnused},
    {"netty.server.outstandingHandshake.limit", "", kTlsUnused},
    {"netty.*", "", kSockets},
    {"nio.*", "", kSockets},
    {"commitProcessor.*", "", kPipeline},
    {"forward_learner_requests_to_commit_processor_disabled", "", kPipeline},
    {"maxConcurrentSnapSyncs", "", "the leader applies flow control to each follower automatically"},
    {"maxConcurrentDiffSyncs", "", "the leader applies flow control to each follower automatically"},
    {"maxTimeToWaitForEpoch", "", "electionTimeoutMin and electionTimeoutMax control elections"},
    {"skipLearnerRequestToNextProcessor", "", kPipeline},

    // operations
    {"admin.rateLimiterIntervalInMS", "", kAdminSnapshot},
    {"admin.snapshot.enabled", "false|no", kAdminSnapshot},
    {"admin.restore.enabled", "false|no", kAdminSnapshot},
    {"admin.httpVersion", "", "the admin server always uses HTTP/1.1"},
    {"audit.impl.class", "", "the audit log is written to audit.file"},
    {"metricsProvider.exportJvmInfo", "false|no", kNoJvm},
    {"metricsProvider.ssl.*", "", kTlsUnused},
    {"metricsProvider.*", "", kMetrics},
    {"jvm.pause.*", "", kNoJvm},
    {"jmx.*", "", kNoJvm},
    {"messageTracker.*", "", "peer messages are not tracked"},
    {"pathStats.enabled", "false|no", kPathStats},
    {"pathStats.*", "", kPathStats},
};

}  // namespace

std::span<const runtime::IneffectiveKey> IneffectiveKeys() { return kTable; }

}  // namespace synod::server
