#include "tests/fuzz/targets.h"

#include <algorithm>

namespace synod::fuzz {
namespace {

std::vector<Target> OtherTargets() {
  return {
      {"connect", RunConnect},
      {"connection", RunConnection},
      {"grpc_session", RunGrpcSession, 0, GrpcSessionSeeds},
      {"server_message", RunServerMessage, 0, ServerMessageSeeds},
      {"peer_message", RunPeerMessage, 0, PeerMessageSeeds},
      {"snapshot", RunSnapshot, 0, SnapshotSeeds},
      {"commands", RunCommands, 0, CommandSeeds},
      {"coordinator_log", RunCoordinatorLog, 0, CoordinatorLogSeeds},
      {"coordinator_file", RunCoordinatorFile, 0, CoordinatorFileSeeds},
      {"backup_file", RunBackupFile, 0, BackupFileSeeds},
      {"zookeeper_snapshot", RunZooKeeperSnapshot, 0, ZooKeeperSnapshotSeeds},
      {"zookeeper_log", RunZooKeeperLog, 0, ZooKeeperLogSeeds},
      {"zookeeper_peer", RunZooKeeperPeer},
      {"kafka_frames", RunKafkaFrames, 0, KafkaFramesSeeds},
      {"kafka_sasl", RunKafkaSasl, 0, KafkaSaslSeeds},
      {"link_source", RunLinkSource, 0, RecordBatchSeeds},
      {"console_batch", RunConsoleBatch, 0, RecordBatchSeeds},
      {"sasl_message", RunSaslMessage, 0, SaslMessageSeeds},
      {"broker_file", RunBrokerFile, 0, BrokerFileSeeds},
      {"topic_backup", RunTopicBackup, 0, TopicBackupSeeds},
      {"znode", RunZnode, 0, ZnodeSeeds},
      {"configuration", RunConfiguration, 0, ConfigurationSeeds},
      {"key_store", RunKeyStore, 0, KeyStoreSeeds},
      {"zookeeper_login", RunZooKeeperLogin, 0, ZooKeeperLoginSeeds},
      {"create", RunRequest, 1},
      {"delete", RunRequest, 2},
      {"exists", RunRequest, 3},
      {"getData", RunRequest, 4},
      {"setData", RunRequest, 5},
      {"getAcl", RunRequest, 6},
      {"setAcl", RunRequest, 7},
      {"getChildren", RunRequest, 8},
      {"sync", RunRequest, 9},
      {"ping", RunRequest, 11},
      {"getChildren2", RunRequest, 12},
      {"multi", RunRequest, 14},
      {"create2", RunRequest, 15},
      {"reconfig", RunRequest, 16},
      {"checkWatches", RunRequest, 17},
      {"removeWatches", RunRequest, 18},
      {"createContainer", RunRequest, 19},
      {"createTtl", RunRequest, 21},
      {"multiRead", RunRequest, 22},
      {"auth", RunRequest, 100},
      {"setWatches", RunRequest, 101},
      {"sasl", RunRequest, 102},
      {"getEphemerals", RunRequest, 103},
      {"getAllChildrenNumber", RunRequest, 104},
      {"setWatches2", RunRequest, 105},
      {"addWatch", RunRequest, 106},
      {"whoAmI", RunRequest, 107},
      {"closeSession", RunRequest, -11},
  };
}

}  // namespace

const std::vector<Target>& Targets() {
  static const auto* const kTargets = [] {
    auto* targets = new std::vector<Target>(KafkaTargets());
    for (const Target& target : OtherTargets()) targets->push_back(target);
    return targets;
  }();
  return *kTargets;
}

const Target* FindTarget(std::string_view name) {
  const auto found = std::find_if(Targets().begin(), Targets().end(), [&](const Target& t) { return t.name == name; });
  return found == Targets().end() ? nullptr : &*found;
}

}  // namespace synod::fuzz
