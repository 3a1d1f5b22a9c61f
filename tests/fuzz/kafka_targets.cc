#include <vector>

#include "tests/fuzz/targets.h"

namespace synod::fuzz {

std::vector<Target> KafkaTargets() {
  return {
      {"kafka_request", RunKafkaRequest},
      {"kafka_response", RunKafkaResponse},
      {"kafka_frames", RunKafkaFrames, 0, KafkaFramesSeeds},
      {"kafka_sasl", RunKafkaSasl, 0, KafkaSaslSeeds},
      {"record_batch", RunRecordBatch, 0, RecordBatchSeeds},
      {"partition_log", RunPartitionLog, 0, PartitionLogSeeds},
  };
}

}  // namespace synod::fuzz
