// What would not come along in a live migration: `synod migrate --check`, and the same at the start of a mirror.
#pragma once

#include <vector>

#include "absl/time/time.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/migration/migrate_source.h"
#include "coordinator/migration/convert/findings.h"
#include "coordinator/migration/zkobserver/observer.h"
#include "synod/v1/migration.pb.h"

namespace synod::cli {

migration::TargetLimits LimitsOf(const v1::DescribeMirrorReply& target);
// The findings that no snapshot shows: local sessions, connection limits and keys. Asks the client ports of both sides.
std::vector<migration::Finding> ExamineServers(Environment& env, const MigrateSource& source);

// Reads one snapshot of the source as an observer, and prints the findings. Returns the exit code.
int RunMigrateCheck(Environment& env, const MigrateSource& source, zkobserver::ObserverOptions observer,
                    const v1::DescribeMirrorReply& target, const migration::TargetLimits& limits,
                    const Interrupts& interrupts);

}  // namespace synod::cli
