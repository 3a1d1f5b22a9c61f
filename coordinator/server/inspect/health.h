// The overview of an ensemble, with one sentence on its health and what to do. Pure.
#pragma once

#include <cstdint>

#include "coordinator/server/backup_records/verdict.h"
#include "coordinator/server/inspect/answers.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

// From the answers to a state query, which must include that of `self`. The health names the worst problem. Its level
// is `critical` if some or all writes are refused, and `warning` if something else needs attention.
v1::OverviewReply OverviewOf(uint32_t self, const Answers& answers);

// Adds a warning about backups (P10), unless something is critical or this server's records may be out of date.
void AddBackupWarning(const backup_records::Warning& warning, v1::OverviewReply* overview);

}  // namespace synod::inspect
