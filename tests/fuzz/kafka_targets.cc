#include <vector>

#include "tests/fuzz/targets.h"

namespace synod::fuzz {

std::vector<Target> KafkaTargets() {
  return {
      {"kafka_request", RunKafkaRequest},
      {"kafka_response", RunKafkaResponse},
      {"record_batch", RunRecordBatch, 0, RecordBatchSeeds},
      {"partition_log", RunPartitionLog, 0, PartitionLogSeeds},
  };
}

}  // namespace synod::fuzz
