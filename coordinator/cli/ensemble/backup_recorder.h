// Records in the ensemble how a continuous backup is doing, so that health and the alerts notice one that has stopped.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// One thread. No failure to record stops a backup: it warns once, and tries again with the next report.
class BackupRecorder {
 public:
  enum class Kind { kTopics, kEnsemble };

  // `store` is the location as the operator gave it. A success is due after each `every`.
  BackupRecorder(Environment* env, Kind kind, const std::string& store, absl::Duration every);

  // The store has everything up to `stored_ms`.
  void Succeeded(int64_t stored_ms);
  // The last success stays as it is.
  void Failed(const absl::Status& problem);
  // The last success as the ensemble has it now, read linearizably; 0: none, or it cannot be read. It writes nothing.
  int64_t ReadRecordedMs();
};

}  // namespace synod::cli
