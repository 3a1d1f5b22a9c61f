// The JSON of journal entries, recovery reports and recovery statuses (docs/internals/formats/replica_journal.md).
// Errors are as in znode_codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/cluster/recovery_records.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::cluster {

// Settings that have no effect under the topic's cleanup.policy are left at their defaults.
Cleanup CleanupOf(const TopicSettings& settings);

std::string EncodeJournalEntry(const JournalEntry& entry);
absl::StatusOr<JournalEntry> DecodeJournalEntry(std::string_view data);

std::string EncodeRecoveryReport(const RecoveryReport& report);
absl::StatusOr<RecoveryReport> DecodeRecoveryReport(std::string_view data);

std::string EncodeRecoveryStatus(const RecoveryStatus& status);
absl::StatusOr<RecoveryStatus> DecodeRecoveryStatus(std::string_view data);
// Adds to `without` and `without_for`, and keeps all other members of `data`, also unknown ones. `seen` is the status
// on which the operator has decided. A broker is given up only for the partitions that wait for it in both.
absl::StatusOr<std::string> AddBrokersToLeaveOut(std::string_view data, const std::vector<int32_t>& brokers,
                                                 const RecoveryStatus& seen);

}  // namespace synod::broker::cluster
