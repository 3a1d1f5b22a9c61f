// Where the cluster's znodes are, within its chroot: Kafka's layout of ZooKeeper mode, and /synod for what is ours
// (docs/internals/formats/cluster_znodes.md). Every path is made and taken apart here.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/model/ids.h"

namespace synod::broker::cluster {

// ---- in the cluster image ----
inline constexpr std::string_view kClusterIdPath = "/cluster/id";
inline constexpr std::string_view kBrokerIdsPath = "/brokers/ids";
inline constexpr std::string_view kTopicsPath = "/brokers/topics";
inline constexpr std::string_view kControllerPath = "/controller";
inline constexpr std::string_view kControllerEpochPath = "/controller_epoch";
inline constexpr std::string_view kPreferredElectionPath = "/admin/preferred_replica_election";
inline constexpr std::string_view kDeleteTopicsPath = "/admin/delete_topics";
inline constexpr std::string_view kGroupSlotsPath = "/synod/group_slots";
inline constexpr std::string_view kKnownBrokersPath = "/synod/known_brokers";
inline constexpr std::string_view kMaintenancePath = "/synod/maintenance";
inline constexpr std::string_view kFeaturesPath = "/synod/features";
inline constexpr std::string_view kTombstonesPath = "/synod/deleted_topics";
inline constexpr std::string_view kRecoveryStatusesPath = "/synod/recovery";
inline constexpr std::string_view kQuarantinePath = "/synod/quarantine";
inline constexpr std::string_view kLossesPath = "/synod/losses";
inline constexpr std::string_view kEpochFloorPath = "/synod/epoch_floor";
inline constexpr std::string_view kLinksPath = "/synod/links";
inline constexpr std::string_view kLinkedTopicsPath = "/synod/linked_topics";
inline constexpr std::string_view kLiteralAclsPath = "/kafka-acl";
inline constexpr std::string_view kExtendedAclsPath = "/kafka-acl-extended";

std::string BrokerPath(BrokerId id);                              // /brokers/ids/1
std::string TopicPath(std::string_view topic);                    // /brokers/topics/T
std::string PartitionPath(const TopicPartition& partition);       // /brokers/topics/T/partitions/0
std::string PartitionStatePath(const TopicPartition& partition);  // /brokers/topics/T/partitions/0/state
std::string TopicConfigPath(std::string_view topic);              // /config/topics/T
std::string BrokerConfigPath(std::string_view entity);            // /config/brokers/1, /config/brokers/<default>
std::string ClientConfigPath(std::string_view entity);            // /config/ + users/U, users/U/clients/C or clients/C
std::string DeleteTopicPath(std::string_view topic);              // /admin/delete_topics/T
std::string GroupSlotPath(int32_t slot);                          // /synod/group_slots/7
std::string KnownBrokerPath(BrokerId id);                         // /synod/known_brokers/1
std::string MaintenancePath(BrokerId id);                         // /synod/maintenance/1
std::string TombstonePath(const TopicId& id);                     // /synod/deleted_topics/TOPIC_ID
std::string RecoveryReportPath(BrokerId broker, std::string_view topic);      // /synod/reports/1/T
std::string RecoveryStatusPath(std::string_view topic);                       // /synod/recovery/T
std::string QuarantineReportPath(BrokerId broker, const TopicId& id);         // /synod/quarantine/1/TOPIC_ID
std::string DiskCounterPath(BrokerId broker, std::string_view directory_id);  // /synod/marks/1/DIRECTORY_ID
std::string LossPath(std::string_view id);                                    // /synod/losses/ID

// ---- not in the image ----
inline constexpr std::string_view kProducerIdBlockPath = "/latest_producer_id_block";
inline constexpr std::string_view kLowProducerIdsPath = "/synod/low_producer_ids";
inline constexpr std::string_view kLinkReportsPath = "/synod/link_reports";
inline constexpr std::string_view kGroupsPath = "/consumers";
inline constexpr std::string_view kTransactionsPath = "/synod/transactions";
inline constexpr std::string_view kSharesPath = "/synod/shares";
// The large and busy trees, which the image neither reads nor watches.
inline constexpr std::array kUnwatchedPaths = {kGroupsPath, kTransactionsPath, kSharesPath};

// Group ids are escaped: EscapeName.
std::string GroupPath(std::string_view group);                                 // /consumers/G
std::string GroupStatePath(std::string_view group);                            // /consumers/G/state
std::string GroupOffsetsPath(std::string_view group);                          // /consumers/G/offsets
std::string GroupOffsetsPath(std::string_view group, std::string_view topic);  // /consumers/G/offsets/T

// Any bytes as the name of a znode, and back. Letters, digits and most marks stay as they are; "/", "%", control
// characters and every byte beyond ASCII become %XX, and so do the dots of "." and "..". The empty name is "%".
std::string EscapeName(std::string_view name);
// nullopt: no name that EscapeName gives.
std::optional<std::string> UnescapeName(std::string_view name);

// What a path of the image stands for.
struct ImagePath {
  enum class Kind : uint8_t {
    kOther,  // nothing that the image holds
    kClusterId,
    kBroker,          // number
    kTopic,           // name
    kPartitionState,  // name, number
    kTopicConfig,     // name
    kBrokerConfig,    // name
    kClientConfig,    // name: the path below /config, as in ClientConfigPath
    kAcl,             // /kafka-acl, /kafka-acl-extended and everything below them (acl_znodes.h)
    kController,
    kControllerEpoch,
    kDeleteTopic,  // name
    kPreferredElection,
    kGroupSlot,  // number
    kEpochFloor,
    kFeatures,
    kLink,             // name
    kLinkedTopic,      // name: the topic id
    kKnownBroker,      // number
    kMaintenance,      // number
    kTombstone,        // name: the topic id
    kRecoveryReport,   // number: the broker; name
    kRecoveryStatus,   // name
    kLoss,             // name
    kDiskCounter,      // number: the broker; name: the escaped directory id
    kQuarantineReport  // number: the broker; name: the topic id
  };
  Kind kind = Kind::kOther;
  std::string name;
  int32_t number = -1;
  bool operator==(const ImagePath&) const = default;
};
ImagePath ParseImagePath(std::string_view path);

}  // namespace synod::broker::cluster
