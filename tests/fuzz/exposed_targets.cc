#include <vector>

#include "tests/fuzz/targets.h"

namespace synod::fuzz {

std::vector<Target> ExposedTargets() {
  return {
      {"kafka_request", RunKafkaRequest},
      {"kafka_response", RunKafkaResponse},
      {"record_batch", RunRecordBatch, 0, RecordBatchSeeds},
      {"partition_log", RunPartitionLog, 0, PartitionLogSeeds},
      {"connect", RunConnect},
      {"connection", RunConnection},
      {"grpc_session", RunGrpcSession, 0, GrpcSessionSeeds},
      {"peer_message", RunPeerMessage, 0, PeerMessageSeeds},
      {"kafka_frames", RunKafkaFrames, 0, KafkaFramesSeeds},
      {"kafka_sasl", RunKafkaSasl, 0, KafkaSaslSeeds},
      {"sasl_message", RunSaslMessage, 0, SaslMessageSeeds},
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
      {"filteredList", RunRequest, 500},
      {"checkNotExists", RunRequest, 501},
      {"createIfNotExists", RunRequest, 502},
      {"removeRecursive", RunRequest, 503},
      {"checkStat", RunRequest, 504},
      {"tryRemove", RunRequest, 505},
      {"listWithStatsAndData", RunRequest, 506},
  };
}

}  // namespace synod::fuzz
