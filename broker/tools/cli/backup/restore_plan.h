// What `synod topic restore` will do: which copy of each topic it takes, and what the new topic looks like.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/backup/restore_record.h"
#include "broker/tools/cli/backup/store_options.h"
#include "broker/tools/client/configs.h"

namespace synod::cli {

struct TopicRestoreOptions : StoreOptions {
  std::vector<std::string> topics;
  std::vector<std::string> chosen_groups;  // empty: all
  std::string as;
  int32_t replication_factor = 0;  // 0: as in the backup
  bool groups = false, groups_only = false;
  bool keep_retention = false, skip_existing = false, salvage = false, execute = false;
};

struct RestoredTopic {
  enum class Stage : uint8_t { kNew, kBegun, kFinished };

  std::string source, name;  // in the backup, and in the cluster
  topic_backup::PointName point = {};
  topic_backup::TopicCopy copy = {};  // with the chosen groups only
  Stage stage = Stage::kNew;          // how far an interrupted run has come
  broker::TopicId id = {};            // in the cluster, once it is created
  RestoreManner manner = {};
  int32_t replicas = 0;
  kafka::SettingValues settings = {};
  kafka::SettingValues lifted = {};  // the retention that `settings` turn off

  // Tells this restore of it from any other.
  broker::TopicId RestoreId() const;
};

struct RestorePlan {
  std::vector<RestoredTopic> topics;  // to be created or continued
  std::vector<RestoredTopic> finished;
  std::string record_path;            // the same for each run of the same command
  std::vector<std::string> left_out;  // all topics are wanted, but these have no complete copy
  std::vector<std::string> warnings;
  std::vector<std::string> problems;  // why it cannot start

  RestoreRecord Record() const;
  // FailedPrecondition, with all of `problems`; OK if there is none.
  absl::Status Refusal() const;
};

// Both change nothing. The second is for --groups-only: it only chooses the copies.
absl::StatusOr<RestorePlan> PlanRestore(Environment& env, const TopicRestoreOptions& options,
                                        stores::ObjectStore* store, const RestoreState& state);
absl::StatusOr<RestorePlan> PlanCopies(Environment& env, const TopicRestoreOptions& options,
                                       stores::ObjectStore* store);

// The FailedPrecondition for an unfinished restore whose point is gone.
absl::Status PointIsGone(const TopicRestoreOptions& options, const std::string& topic, int64_t point_ms);

}  // namespace synod::cli
