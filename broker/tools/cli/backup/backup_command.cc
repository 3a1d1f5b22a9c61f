// topic backup: repeats the writer's rounds, prunes, and reports.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/tools/backup/writer.h"
#include "broker/tools/cli/backup/cluster_source.h"
#include "broker/tools/cli/backup/inspect.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/base/system_random.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

using topic_backup::Writer;

// A long copy stores a point this often, from which it can resume.
constexpr absl::Duration kBackupRoundMax = absl::Minutes(10);
constexpr absl::Duration kBackupRetryMin = absl::Milliseconds(500);
constexpr int kPrunesPerKeep = 24;
constexpr size_t kProblemsShown = 5;

struct TopicBackupOptions : StoreOptions {
  broker::cluster::Link selection{.topics = ".*"};
  bool follow = false, full = false, list = false, verify = false;
  absl::Duration every = absl::Seconds(60);
  std::optional<absl::Duration> keep;
  std::string metrics_file;
};

class TopicBackup {
 public:
  TopicBackup(Environment* env, const TopicBackupOptions& options, BrokerConnections* brokers,
              stores::ObjectStore* store, Interrupts* interrupts)
      : env_(*env),
        o_(options),
        store_(store),
        interrupts_(*interrupts),
        source_(brokers, broker::cluster::LinkSelection(o_.selection)),
        writer_(&source_, store, &clock_, SystemRandom(),
                {.keep = o_.keep, .full = o_.full, .progress = std::bind_front(&TopicBackup::OnProgress, this)}) {}

  absl::Status Run() {
    const int64_t began_ms = clock_.WallMillis();
    absl::Duration retry = kBackupRetryMin, troubled_since = absl::InfiniteDuration();
    while (!interrupts_.interrupted()) {
      const absl::Duration start = clock_.Monotonic();
      const absl::StatusOr<Writer::Result> result = writer_.Round(std::min(o_.every, kBackupRoundMax));
      bar_.Wipe();
      if (interrupts_.interrupted()) break;
      if (!result.ok() && !absl::IsUnavailable(result.status())) {
        PruneIfDue().IgnoreError();  // the store may be full
        return result.status();
      }
      const absl::Status trouble = result.ok() ? Report(*result) : result.status();
      if (result.ok()) SYNOD_RETURN_IF_ERROR(WriteMetrics());
      if (result.ok() && !o_.follow && trouble.ok() && (IsEmpty() || writer_.point().IsCompleteSince(began_ms)))
        return IsEmpty() ? absl::NotFoundError("no topic matches --topics " + o_.selection.topics) : PruneIfDue();
      const bool goes_on = result.ok() && result->timed_out;
      troubled_since =
          trouble.ok() || goes_on ? absl::InfiniteDuration() : std::min(troubled_since, clock_.Monotonic());
      if (!o_.follow && clock_.Monotonic() - troubled_since >= env_.settings.timeout)
        return {trouble.code(), absl::StrCat("the backup is not complete: ", trouble.message())};
      if (!trouble.ok()) env_.Fail({trouble.code(), absl::StrCat(trouble.message(), "; trying again")});
      if (o_.follow && result.ok()) {
        if (const absl::Status pruned = PruneIfDue(); !pruned.ok()) env_.Fail(pruned);
      }
      if (!goes_on)
        Pause(trouble.ok() ? start + (o_.follow ? o_.every : absl::ZeroDuration()) : clock_.Monotonic() + retry);
      retry = trouble.ok() ? kBackupRetryMin : std::min(2 * retry, o_.follow ? o_.every : env_.settings.timeout / 4);
    }
    return o_.follow ? absl::OkStatus() : absl::CancelledError("interrupted");
  }

 private:
  bool IsEmpty() const { return writer_.point().topics.empty() && writer_.point().unfinished.empty(); }

  absl::Status OnProgress(int64_t done, int64_t total) {
    bar_.Retitle("backup, offsets", total);
    bar_.Set(done);
    return interrupts_.interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
  }

  void Pause(absl::Duration until) {
    while (!interrupts_.interrupted() && clock_.Monotonic() < until) interrupts_.WaitFor(until - clock_.Monotonic());
  }

  // Returns the round's problems.
  absl::Status Report(const Writer::Result& result) {
    for (const std::string& note : result.notes) Say(env_, "warning", note);
    const topic_backup::Point& point = writer_.point();
    if (IsEmpty()) {
      if (o_.follow) env_.Notice("no topic matches --topics " + o_.selection.topics);
    } else if (env_.settings.json) {
      env_.io.out << JsonText({{"kind", "point"},
                               {"point_ms", point.name.time_ms},
                               {"topics", point.topics.size()},
                               {"behind", point.unfinished.size()},
                               {"bytes", result.bytes},
                               {"oldest_entry_ms", point.OldestMs()}})
                  << std::endl;
    } else {
      Say(env_, "point",
          absl::StrCat("Stored the restore point ", WallTime(point.name.time_ms), ": ",
                       Counted(point.topics.size(), "topic"), ", ", HumanBytes(result.bytes), " of new records",
                       point.unfinished.empty() ? "" : "; " + Counted(point.unfinished.size(), "topic") + " behind"));
    }
    std::string text;
    for (size_t i = 0; i < std::min(result.problems.size(), kProblemsShown); ++i)
      absl::StrAppend(&text, i == 0 ? "" : "; ", result.problems[i]);
    if (result.problems.size() > kProblemsShown)
      absl::StrAppend(&text, "; ", result.problems.size() - kProblemsShown, " more");
    return text.empty() ? absl::OkStatus() : absl::FailedPreconditionError(text);
  }

  // A continuous backup prunes a part at a time, between its rounds.
  absl::Status PruneIfDue() {
    if (!writer_.keep().has_value() || clock_.Monotonic() < next_prune_) return absl::OkStatus();
    const absl::Duration until =
        o_.follow ? clock_.Monotonic() + std::min(o_.every, kBackupRoundMax) / 2 : absl::InfiniteDuration();
    const absl::Status status =
        topic_backup::Prune(store_, clock_.WallMillis() - absl::ToInt64Milliseconds(*writer_.keep()),
                            [&] { return interrupts_.interrupted() || clock_.Monotonic() > until; });
    if (absl::IsCancelled(status)) return absl::OkStatus();
    next_prune_ = clock_.Monotonic() + *writer_.keep() / kPrunesPerKeep;
    return {status.code(), absl::StrCat("cannot delete old backups: ", status.message())};
  }

  absl::Status WriteMetrics() const {
    if (o_.metrics_file.empty() || IsEmpty()) return absl::OkStatus();
    int64_t missed = 0;
    for (const auto& [name, copy] : writer_.point().topics) missed += copy.missed;
    const std::string fresh = o_.metrics_file + ".new";
    std::ofstream file(fresh);
    for (const auto& [name, value] : {std::pair("oldest_entry_timestamp_seconds", writer_.point().OldestMs() / 1000),
                                      std::pair("missed_offsets", missed)})
      file << "# TYPE synod_topic_backup_" << name << " gauge\nsynod_topic_backup_" << name << " " << value << "\n";
    file.close();
    std::error_code error;
    if (file.good()) std::filesystem::rename(fresh, o_.metrics_file, error);
    if (file.good() && !error) return absl::OkStatus();
    return absl::FailedPreconditionError("cannot write --metrics-file " + o_.metrics_file + "; check its directory");
  }

  Environment& env_;
  const TopicBackupOptions& o_;
  stores::ObjectStore* const store_;
  Interrupts& interrupts_;
  SystemClock clock_;
  ClusterSource source_;
  Writer writer_;
  Progress bar_{env_.ProgressStream(), "backup, offsets", 0};
  absl::Duration next_prune_ = -absl::InfiniteDuration();
};

int RunTopicBackup(Environment& env, const TopicBackupOptions& o, stores::ObjectStore* store, Interrupts& interrupts) {
  absl::Status status;
  if (o.list || o.verify) {
    status = o.list ? ListTopicBackup(env, o, store) : VerifyTopicBackup(env, o, store);
  } else {
    if (o.to_time_ms.has_value()) return env.UsageError("--to-time needs --list or --verify");
    if (o.keep.has_value() && *o.keep < topic_backup::kKeepMin)
      return env.UsageError("--keep " + absl::FormatDuration(*o.keep) + " is less than 2h; give a time such as 14d");
    if (const absl::Status pattern = broker::cluster::LinkSelection(o.selection).status(); !pattern.ok())
      return env.UsageError(std::string(pattern.message()));
    const BrokerAccess access = ConnectToBrokers(env);
    if (access.brokers == nullptr) return access.code;
    status = TopicBackup(&env, o, access.brokers.get(), store, &interrupts).Run();
  }
  if (status.ok()) return kExitOk;
  return interrupts.interrupted() ? env.Interrupted("run the command again to go on") : env.Fail(status);
}

}  // namespace

void AddTopicBackupVerb(CLI::App& topic, Environment& env, Run& run) {
  const auto o = std::make_shared<TopicBackupOptions>();
  CLI::App* verb = topic.add_subcommand(
      "backup", "Back up the records, configs and group offsets of Synod's or Kafka's topics; list or verify a backup");
  o->AddTo(verb);
  CLI::Option* topics =
      verb->add_option("--topics", o->selection.topics, "Regular expression for whole topic names; default: all")
          ->type_name("REGEX");
  CLI::Option* follow = verb->add_flag("--follow", o->follow, "Go on storing restore points, until interrupted");
  AddTimeOption(verb, "--every", &o->every, "The time between restore points");
  const auto parse_keep = [o](std::string& text) {
    o->keep = ParseTime(text);
    return o->keep.has_value() ? "" : NotATime(text);
  };
  verb->add_option("--keep")
      ->description("Delete what is not needed to go back this far; default: as in the last run, or 14d")
      ->type_name("TIME")
      ->check(CLI::Validator(parse_keep, ""));
  CLI::Option* full = verb->add_flag("--full", o->full, "Copy all records again, not only the new ones");
  verb->add_option("--metrics-file", o->metrics_file, "Write Prometheus metrics there after each point")
      ->type_name("FILE");
  CLI::Option* list =
      verb->add_flag("--list", o->list, "Print what a restore point holds, and its age; needs no cluster");
  CLI::Option* verify =
      verb->add_flag("--verify", o->verify, "Read and check all of a restore point; needs no cluster")->excludes(list);
  for (CLI::Option* reading : {list, verify}) reading->excludes(topics)->excludes(follow)->excludes(full);
  verb->footer(
      "Examples:\n"
      "  synod topic backup /backups/topics\n"
      "  synod topic backup s3://backups/prod --store-config store.properties --follow\n"
      "  synod topic backup /backups/topics --verify");
  verb->callback([o, &env, &run] {
    run = [o, &env] {
      return o->Run(env, [&](stores::ObjectStore* store, Interrupts& interrupts) {
        return RunTopicBackup(env, *o, store, interrupts);
      });
    };
  });
}

}  // namespace synod::cli
