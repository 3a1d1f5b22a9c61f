// What this broker knows of the cluster: brokers, topics, partition states, the controller, group slots (B4). Fed by
// one recursive watch over the cluster's znodes (all but /consumers), whose layout and JSON are Kafka's ZooKeeper mode
// and a few of our own (docs/internals/formats/cluster_znodes.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/cluster/image_history.h"
#include "broker/cluster/recovery_records.h"
#include "broker/model/agreed_start.h"
#include "broker/model/ids.h"

namespace synod::broker::access {
class AclTable;
}  // namespace synod::broker::access

namespace synod::broker::cluster {

class LinkImage;
class LossList;

struct Endpoint {
  std::string listener;  // "PLAINTEXT"
  std::string host;
  uint16_t port = 0;
  std::string protocol = "PLAINTEXT";  // or "SSL", "SASL_PLAINTEXT", "SASL_SSL"
  bool operator==(const Endpoint&) const = default;
};

using Features = std::set<std::string, std::less<>>;  // features.h

// What is wrong with a broker's disks (B23), and with its connections to the others (B48).
struct DiskReport {
  using Replicas = std::map<TopicId, std::set<int32_t>>;
  std::map<std::string, std::string> directories;  // by path, those that are "slow", "full" or "offline"
  Replicas slow;
  Replicas offline;
  // The replicas with records that no other has supplied yet (B45), and the first such range.
  struct Gaps {
    int32_t replicas = 0;
    TopicPartition partition = {};
    int64_t from_offset = 0, end_offset = 0;
    std::vector<BrokerId> unheard = {};  // replicas that may have the records
    bool read_error = false;             // it is a leader's segment that stays unreadable (B27)
    bool operator==(const Gaps&) const = default;
  } gaps = {};
  int32_t sync_ms = 0;                     // roughly how long its slowest syncs keep taking; 0: they are quick
  std::vector<BrokerId> unreachable = {};  // registered brokers that do not answer it
  // By the key of each limit that clients have nearly used up, the client that holds the most (B53).
  using Shortages = std::map<std::string, std::string>;
  Shortages shortages = {};
  struct Host {
    std::string loopback_address;       // to which the host name of a listener resolves; empty if none does
    int64_t certificate_expiry_ms = 0;  // of a certificate whose renewal is overdue
    bool operator==(const Host&) const = default;
  };
  Host host = {"", 0};
  int64_t unreachable_czxid = 0;  // of the newest registration that `unreachable` means; 0: not known
  bool operator==(const DiskReport&) const = default;
};

// The clocks that disagree with a broker's agreed time, and how many minutes they are ahead of it (B42). By the address
// of the coordinator, or kOwnClock.
using WrongClocks = std::map<std::string, int64_t>;

// What must be known about expiry also while the broker is down. It is stored in its KnownBroker.
struct ExpiryHistory {
  std::map<std::string, std::string> file_defaults = {};  // as in ExpiryReport, those that its file changes
  // A coordinator's clock was this far behind, so znodes from before that time may be younger than they seem.
  int64_t behind_minutes = 0;
  int64_t behind_until_ms = 0;  // INT64_MAX: it still is
  bool operator==(const ExpiryHistory&) const = default;
};

// See expiry_report.h.
struct ExpiryReport {
  std::map<std::string, std::string> defaults;  // by the broker's keys; empty: it is of release 0.5 or earlier
  WrongClocks clocks = {};
  bool disputed = false;  // no majority of the clocks has confirmed a time
  bool operator==(const ExpiryReport&) const = default;
};

// /brokers/ids/N
struct BrokerInfo {
  BrokerId id;
  Registration registration;
  std::vector<Endpoint> endpoints;     // never empty; [0] is its inter-broker listener
  std::string rack;                    // empty: none
  bool leaving = false;                // asks the controller to take its leaderships (controlled shutdown)
  std::string ensemble_identity = {};  // as which it is known to the ensemble; empty: it has not authenticated (A16)
  Features features = {};              // that it supports
  DiskReport disks = {};
  bool maintenance = false;  // /synod/maintenance/N exists: it leads only what no other in-sync replica can
  ExpiryReport expiry = {};
  bool operator==(const BrokerInfo&) const = default;
};

// /synod/known_brokers/N: the broker as it last registered.
struct KnownBroker {
  std::string rack;  // empty: none
  Features features = {};
  ExpiryHistory expiry = {};
  bool operator==(const KnownBroker&) const = default;
};

// /synod/features
struct EnabledFeatures {
  Features enabled;
  int32_t version = -1;  // data version; -1: no such znode
  int64_t mzxid = 0;     // Kafka's features epoch
};

// In a state's registrations: the replica's directory is missing (B10).
inline constexpr std::string_view kLostLogDirId = "lost";

// /brokers/topics/T/partitions/P/state
struct PartitionState {
  BrokerId leader = kNoBroker;
  LeaderEpoch leader_epoch;
  int32_t controller_epoch = 0;
  std::vector<BrokerId> isr;                       // never empty; in the order of the assignment
  std::map<BrokerId, Registration> registrations;  // of the leader and every member of isr, as of when each joined (B3)
  // Of a new partition that began with one replica: it has not said yet that it takes records, so that nothing can have
  // been acknowledged, and another may begin in its place.
  bool unused = false;
  int32_t version = 0;  // data version of the znode: what a compare-and-set expects
  int64_t history = 0;  // ClusterImage::history_of its topic when the controller wrote it; 0: not stamped (K11)
  Recovered recovered{};
  LeaderEpoch unclean_epoch = kNoEpoch;  // began with the last unclean election (B28)
  // While one replica is in sync: its synced end when it removed the last follower (B26). Offset 0: not known.
  LogPosition alone_at{};
  // While one replica is in sync and commits nothing: former members that have every committed record, with the ids of
  // their log directories (B31).
  std::map<BrokerId, std::string> eligible = {};
  int64_t eligible_offset = 0;            // a high watermark: an eligible replica whose log ends below it is outdated
  bool unclean_accepted = false;          // an operator asked for the election of `unclean_epoch` (B32)
  std::optional<AgreedStart> start = {};  // nullopt: not agreed yet (B39)
  // A planned change of the leader waits until this replica has all that the leader acknowledged (B41).
  BrokerId successor = kNoBroker;
  bool successor_is_ready = false;
  bool operator==(const PartitionState&) const = default;
};

struct PartitionInfo {
  std::vector<BrokerId> replicas;       // in order of preference: [0] is the preferred leader
  std::vector<BrokerId> adding;         // of `replicas`: still to join the in-sync set (reassignment)
  std::vector<BrokerId> removing;       // of `replicas`: to go when all others are in it
  std::optional<PartitionState> state;  // nullopt: created, and the controller has not come to it yet
  // From the brokers' disk reports. For this partition, a broker in `offline` counts as not registered.
  std::vector<BrokerId> slow = {};
  std::vector<BrokerId> offline = {};
  // Whether it lacks a replica of `before` that no reassignment was removing.
  bool Unassigns(const PartitionInfo& before) const {
    return std::any_of(before.replicas.begin(), before.replicas.end(),
                       [&](BrokerId id) { return !Contains(replicas, id) && !Contains(before.removing, id); });
  }
  bool operator==(const PartitionInfo&) const = default;
};

struct TopicInfo {
  TopicId id;
  std::vector<PartitionInfo> partitions;
  int32_t version = 0;    // data version of /brokers/topics/T
  bool deleting = false;  // /admin/delete_topics/T is there
  // By the first of the partitions that were created together: none of them has had a lower leader epoch. Partitions
  // that began with copied or restored records have no entry.
  std::map<int32_t, LeaderEpoch> first_epochs = {};
  LeaderEpoch FirstEpoch(int32_t partition) const {
    auto after = first_epochs.upper_bound(partition);
    return after == first_epochs.begin() ? LeaderEpoch(0) : (--after)->second;
  }
  // By partition: the leader epoch in which a cancelled or replaced reassignment last took a replica from it (B21).
  std::map<int32_t, LeaderEpoch> unassigned_epochs = {};
  bool operator==(const TopicInfo&) const = default;
};

// /synod/group_slots/N: which broker coordinates the groups that hash to N (B8).
struct GroupSlot {
  BrokerId broker = kNoBroker;
  Registration registration;  // of that broker, when it got the slot
  int32_t epoch = 0;          // counts its owners
  int32_t version = -1;       // data version: every write of the owner checks it. -1: no such znode yet
  bool operator==(const GroupSlot&) const = default;
};
inline constexpr int32_t kGroupSlots = 50;

// /controller and /controller_epoch
struct ControllerInfo {
  BrokerId broker = kNoBroker;
  int64_t czxid = 0;           // of /controller: the appointment
  int32_t epoch = 0;           // content of /controller_epoch
  int32_t epoch_version = -1;  // its data version: every write of the controller checks it
  bool operator==(const ControllerInfo&) const = default;
};

// A deleted topic whose replicas the brokers still keep (B30).
struct KeptTopic {
  int64_t until_ms = 0;
  int32_t partitions = 0;
  int32_t replicas = 0;                            // of all partitions together
  std::map<std::string, std::string> config = {};  // its own settings
  // Set by `synod topic undelete`: the brokers give the replicas this id and name.
  TopicId new_id = {};
  std::string new_name = {};
  bool operator==(const KeptTopic&) const = default;
};

// /synod/deleted_topics/TOPIC_ID: the topic was deleted on purpose, so brokers may erase its records (B9).
struct Tombstone {
  std::string topic;
  int64_t deleted_ms = 0;
  std::optional<KeptTopic> kept = {};
  int32_t version = 0;  // of the znode
  bool operator==(const Tombstone&) const = default;
};

// /synod/quarantine/BROKER/TOPIC_ID: the replicas of one topic that a broker keeps in quarantine (B9).
struct QuarantineReport {
  struct Log {
    LeaderEpoch last_epoch = kNoEpoch;  // of its last batch
    int64_t end_offset = -1;            // -1: the log could not be read
    int64_t bytes = 0;
    StoredStart stored_start = {};
    bool operator==(const Log&) const = default;
  };
  std::string topic;
  std::string log_dir_id;
  std::map<int32_t, Log> partitions;
  bool operator==(const QuarantineReport&) const = default;
};
using QuarantineReports = std::map<std::pair<BrokerId, TopicId>, QuarantineReport>;

// One znode as it is now; `data` nullopt: it is gone.
struct ZnodeChange {
  std::string path;  // within the cluster's chroot
  std::optional<std::string> data;
  int32_t version = 0;
  int64_t czxid = 0;
  int64_t mzxid = 0;
  bool forbidden = false;  // it exists, but its ZooKeeper ACL does not let this broker read it; `data` is empty
};

// What a batch of changes touched; whoever cares looks at the image again.
struct ImageDelta {
  std::set<BrokerId> brokers;           // came, went, or changed
  std::set<std::string> topics;         // came, went, another id, assignment or deletion mark
  std::set<TopicPartition> partitions;  // another state or assignment; of a topic that went: all of them
  std::set<TopicPartition> unassigned;  // of those: a replica was taken out other than by finishing its move
  std::set<std::string> topic_configs;  // of topics; also whether they follow a link, and its epoch floor
  std::set<int32_t> group_slots;
  std::set<std::string> recoveries;  // topics with another recovery report or status
  bool broker_configs = false;
  bool controller = false;
  bool admin = false;       // something was asked of the controller below /admin
  bool quarantine = false;  // a tombstone or a quarantine report
  bool acls = false;
  bool features = false;                 // those that are enabled, or a known broker
  std::set<std::string> client_configs;  // keys of ClusterImage::client_configs
  bool links = false;
  bool losses = false;
  bool empty() const {
    return brokers.empty() && topics.empty() && partitions.empty() && topic_configs.empty() && group_slots.empty() &&
           !broker_configs && !controller && !admin && !quarantine && recoveries.empty() && !acls &&
           client_configs.empty() && !features && !links && !losses;
  }
};

// Loop thread only. Pure: the same changes give the same image. A znode whose content does not parse is left out, as if
// it were missing, and named in problems(). For topics, their settings and partition states what was known last stays
// instead: somebody's mistake must not look like a deletion, after which data goes.
class ClusterImage {
 public:
  ClusterImage();
  ~ClusterImage();

  // `zxid`: everything up to it is in the image afterwards. Changes may repeat what it has (compare mzxid).
  ImageDelta Apply(const std::vector<ZnodeChange>& changes, int64_t zxid);
  // All that there is: what is not in `nodes` is gone.
  ImageDelta Replace(const std::vector<ZnodeChange>& nodes, int64_t zxid);

  // Every change up to here is in the image. 0: nothing was read yet.
  int64_t zxid() const;
  // Of the last change of a znode that the image holds; 0: it has none at this path.
  int64_t mzxid(const std::string& path) const;
  const std::string& cluster_id() const;  // /cluster/id; empty: none yet
  // The cluster that this broker belongs to: as given here, or else the first id that the image shows.
  void ExpectClusterId(std::string id);
  const std::string& expected_cluster_id() const;
  // /cluster/id is missing or names another cluster, so the image proves nothing about this broker's data (B9).
  bool cluster_id_lost() const;
  const std::map<BrokerId, BrokerInfo>& brokers() const;
  // All brokers that have ever registered, running or not.
  const std::map<BrokerId, KnownBroker>& known_brokers() const;
  const EnabledFeatures& features() const;
  const BrokerInfo* broker(BrokerId id) const;  // null: not registered now
  const std::map<std::string, TopicInfo>& topics() const;
  const TopicInfo* topic(const std::string& name) const;
  const TopicInfo* topic(const TopicId& id, std::string* name) const;
  // It is there, and its znode does not parse: nothing is to be concluded from what topic() says.
  bool unreadable(const std::string& topic) const;
  const PartitionInfo* partition(const TopicPartition& partition) const;
  // The present leader epoch, if a replica was unassigned in it (B21). Release 0.5 and manual edits do not store that
  // in the assignment, so every broker also notes what it sees.
  std::optional<LeaderEpoch> unassigned_in(const TopicPartition& name) const;
  const ControllerInfo& controller() const;
  const GroupSlot& group_slot(int32_t slot) const;  // 0 .. kGroupSlots - 1
  // Overrides as text. Of a topic; of a broker ("1") or all of them ("<default>").
  const std::map<std::string, std::string>& topic_config(const std::string& topic) const;
  const std::map<std::string, std::string>& broker_config(const std::string& entity) const;
  // Credentials and quotas, by the path below /config: "users/alice", "users/<default>/clients/app", "clients/app",
  // "ips/10.0.0.1". Also the settings of groups: "groups/G".
  const std::map<std::string, std::map<std::string, std::string>>& client_configs() const;
  // Kafka's ACLs. They do not change while cluster_id_lost() (A14).
  const access::AclTable& acls() const;
  const LinkImage& links() const;
  const LossList& losses() const;
  // Every topic is created with a settings znode. False: somebody removed it.
  bool has_topic_config(const std::string& topic) const;
  const std::map<TopicId, Tombstone>& tombstones() const;
  // The topic id has a tombstone and is not in use.
  bool deleted(const TopicId& id) const;
  // Null unless it is deleted, and its replicas are to be kept.
  const KeptTopic* kept(const TopicId& id) const {
    return deleted(id) && tombstones().at(id).kept.has_value() ? &*tombstones().at(id).kept : nullptr;
  }
  const QuarantineReports& quarantine_reports() const;
  // A topic of this name disappeared without a tombstone, as this image saw or a broker reports.
  bool quarantined(const std::string& topic) const;
  // What the broker last published for this log directory (B40); nullopt: nothing.
  std::optional<int64_t> disk_counter(BrokerId broker, std::string_view directory_id) const;
  // ---- lost history (K11) ----
  const ImageHistory& history() const;
  // The stamp of the topic's states. It changes with the history, and when the topic's znode is created again.
  int64_t history_of(const std::string& topic) const;
  // False: the partition's state, or the lack of one, may be older than what brokers did. The partition need not exist.
  bool trusted(const TopicPartition& partition) const;
  // Of an untrusted partition: a broker whose image has this zxid has stopped it.
  int64_t untrusted_since(const TopicPartition& partition) const;

  // Leader epochs of a new topic begin here, above those of every topic that was deleted (/synod/epoch_floor).
  LeaderEpoch epoch_floor() const;
  // Data version of that znode, which changes whenever a topic is deleted; -1: none yet. A change of an in-sync set
  // checks it beside the state's version: the state of a topic deleted and created again may have the same version as
  // the one before.
  int32_t epoch_floor_version() const;
  // Topics named below /admin/delete_topics, whether they exist or not.
  const std::set<std::string>& deletions() const;
  // Below /admin: preferred elections asked for, and the version of the znode that holds them.
  struct Elections {
    std::set<TopicPartition> preferred;
    std::set<TopicPartition> unclean;  // the same for a leader from outside the in-sync set, if none is left inside
    int32_t version = -1;              // -1: no such znode
  };
  const Elections& elections() const;
  std::vector<std::string> problems() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace synod::broker::cluster
