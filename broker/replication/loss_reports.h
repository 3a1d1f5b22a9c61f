// The losses that a broker reports about its replicas, each with its identity and its text (B32).
#pragma once

#include <cstdint>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/losses.h"
#include "broker/model/ids.h"

namespace synod::broker::replication {

class LogDirectory;
class Partition;

// A follower is about to set its records from `offset` on aside, because its leader lacks them (B28). Returns whether
// the report is durable; until then the log must not be truncated.
bool ReportTruncation(const Partition& partition, int64_t offset);
// A linked partition was truncated from `end` in `last_epoch` with an operator's permit (C3).
void ReportRewind(const Partition& partition, int64_t from, const cluster::LogPosition& end);

// The replica is in sync, and lacks committed records. `known`: its high watermark before, and the last leader epoch
// that it had seen.
void ReportShortLog(const Partition& partition, const cluster::LogPosition& known);
// It leads without another log to compare, after a corrupt write-ahead log was replayed.
void ReportCorruptWal(const Partition& partition);
// It leads although its log directory is an earlier copy (B40). `event` names that copy.
void ReportOutdatedDisk(const Partition& partition, const std::string& event);
// It leads, and no replica has these records. Every leader reports them as the same loss. `accepted`: an operator has
// given them up. Returns whether the report is durable.
bool ReportCorruptRecords(const Partition& partition, int64_t from, int64_t end, bool accepted = false);
// It leads although its log, which was opened with `end`, may have been longer. `known` as for ReportShortLog.
void ReportDoubtfulEnd(const Partition& partition, int64_t end, const cluster::LogPosition& known);
// Every replica is missing or empty in leader epoch `epoch` (B10). `committed`: a high watermark, or -1.
void ReportReplicasLost(const TopicPartition& name, const TopicId& id, LeaderEpoch epoch, int64_t committed,
                        cluster::LossSink* sink);

// The replica moves to quarantine, because its partition was recovered without it (K12).
void ReportLeftOut(const LogDirectory& directory, const TopicPartition& name, const TopicId& id);
// It has moved there, because its topic is gone without a tombstone (B9). `last`: its end, and the last leader epoch
// that the broker saw.
void ReportVanished(const LogDirectory& directory, const TopicPartition& name, const TopicId& id,
                    const cluster::LogPosition& last);

}  // namespace synod::broker::replication
