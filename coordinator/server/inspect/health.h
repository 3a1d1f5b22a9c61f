// One sentence on the health of an ensemble, and what to do. Pure.
#pragma once

#include "coordinator/server/backup_records/verdict.h"
#include "coordinator/server/inspect/ensemble_view.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

// Names the worst problem. The level is `critical` if some or all writes are refused, and `warning` if something else
// needs attention.
v1::EnsembleHealth AssessHealth(const EnsembleView& view);

// Adds a warning about backups (P10), unless something is critical or this server's records may be out of date.
void AddBackupWarning(const backup_records::Warning& warning, v1::OverviewReply* overview);

}  // namespace synod::inspect
