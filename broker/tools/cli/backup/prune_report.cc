#include "broker/tools/cli/backup/prune_report.h"

#include <functional>
#include <ostream>
#include <string>
#include <utility>

#include "broker/tools/cli/backup/source_ensemble.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/cli/ensemble/ensemble_witness.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

void PrintPruning(Environment& env, const topic_backup::Pruning& done) {
  if (env.settings.json) {
    env.io.out << JsonText({{"kind", "pruned"},
                            {"dry_run", done.dry_run},
                            {"points", done.points},
                            {"chunks", done.chunks},
                            {"first_point_ms", done.first_ms},
                            {"last_point_ms", done.last_ms},
                            {"kept_from_ms", done.kept_from_ms}})
               << std::endl;
    return;
  }
  const std::string range = absl::StrCat(" (", WallTime(done.first_ms), " to ", WallTime(done.last_ms), ")");
  Say(env, "pruned",
      absl::StrCat(done.dry_run ? "Would delete " : "Deleted ", Counted(done.points, "restore point"),
                   done.points > 0 ? range : "", " and ", Counted(done.chunks, "chunk"),
                   " of records. The oldest point that is kept is ", WallTime(done.kept_from_ms), "."));
}

}  // namespace

absl::Status PruneAndReport(Environment& env, stores::ObjectStore* store, const stores::AgreedTime& now,
                            absl::Duration keep, topic_backup::Pruning* pruning) {
  Progress bar(env.ProgressStream(), "prune, objects", 0);
  const std::function<bool()> stop = pruning->stop;
  pruning->stop = [&] {
    bar.Advance(1);
    return env.interrupted() || stop();
  };
  absl::Status status = topic_backup::Prune(store, now, keep, pruning);
  pruning->stop = stop;
  bar.Wipe();
  if (absl::IsCancelled(status) && !env.interrupted()) return status;
  if (pruning->points + pruning->chunks > 0) PrintPruning(env, *pruning);
  return {status.code(), absl::StrCat("cannot delete old backups: ", status.message())};
}

absl::Status PruneTopicBackup(Environment& env, const PruneOptions& options, stores::ObjectStore* store) {
  SYNOD_ASSIGN_OR_RETURN(const auto points, topic_backup::ListPoints(store));
  if (points.empty()) return absl::NotFoundError(store->Where("") + " has no restore point of `synod topic backup`");
  // Even with --keep: a point that cannot be read must not be the only one that is left.
  SYNOD_ASSIGN_OR_RETURN(const topic_backup::Point newest, topic_backup::ReadPoint(store, points.back()));
  const absl::Duration keep = options.keep.value_or(topic_backup::KeepOf(newest));
  const auto clocks = AskWitnesses(ConnectToWitnesses(env, options.servers_given).get(), *store).clocks;
  const stores::AgreedTime now = options.trust_clock ? stores::AgreedTime{clocks.front().time_ms, /*confirmed=*/true}
                                                     : stores::AgreeOnTime(clocks, newest.name.time_ms);
  if (!now.warning.empty()) Say(env, "warning", now.warning);
  topic_backup::Pruning pruning{.dry_run = options.dry_run};
  SYNOD_RETURN_IF_ERROR(PruneAndReport(env, store, now, keep, &pruning));
  if (pruning.points + pruning.chunks == 0) PrintPruning(env, pruning);
  if (!now.confirmed)
    Say(env, "note", "no second clock confirms this host's, so long pauses count as short; see --trust-clock");
  return absl::OkStatus();
}

}  // namespace synod::cli
