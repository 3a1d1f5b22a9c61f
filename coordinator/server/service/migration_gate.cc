#include "coordinator/server/service/migration_gate.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/state/statemachine/mirror_state.h"

namespace synod::service {

std::string_view MigrationPhaseName(MigrationPhase phase) {
  switch (phase) {
    case MigrationPhase::kNone:
      return "none";
    case MigrationPhase::kAwaiting:
      return "awaiting";
    case MigrationPhase::kMirroring:
      return "mirroring";
    case MigrationPhase::kFinishing:
      return "finishing";
    case MigrationPhase::kFinished:
      return "finished";
  }
  return "none";
}

MigrationPhase MigrationGate::phase() const {
  switch (deps_.state.settings().mirror.phase) {
    case statemachine::MirrorPhase::kNone:
      break;
    case statemachine::MirrorPhase::kMirroring:
      return MigrationPhase::kMirroring;
    case statemachine::MirrorPhase::kFinishing:
      return MigrationPhase::kFinishing;
    case statemachine::MirrorPhase::kFinished:
      return MigrationPhase::kFinished;
  }
  return deps_.config.await_migration && empty() ? MigrationPhase::kAwaiting : MigrationPhase::kNone;
}

MigrationStatus MigrationGate::Status() const {
  const statemachine::MirrorState& mirror = deps_.state.settings().mirror;
  MigrationStatus status;
  status.phase = phase();
  status.generation = mirror.generation;
  status.sequence = mirror.sequence;
  status.source = mirror.source;
  if (mirror.position) {
    status.zxid = mirror.position->zxid;
    status.digest = mirror.position->digest;
  }
  return status;
}

std::string MigrationGate::Reason() const {
  if (!closed()) return "";
  if (!mirroring()) {
    return "the ensemble awaits a migration from ZooKeeper; run `synod migrate`, or remove awaitMigration from zoo.cfg "
           "and restart";
  }
  const statemachine::MirrorState& mirror = deps_.state.settings().mirror;
  const std::string what =
      absl::StrCat("ZooKeeper at ", Printable(mirror.source),
                   mirror.position ? absl::StrCat(" (zxid 0x", absl::Hex(mirror.position->zxid.value()), ")")
                                   : " (the copy is incomplete)");
  if (phase() == MigrationPhase::kFinishing) return absl::StrCat("the ensemble is finishing its migration from ", what);
  return absl::StrCat("the ensemble is mirroring ", what, "; it serves clients after `synod migrate --finish`");
}

}  // namespace synod::service
