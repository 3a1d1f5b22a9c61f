// backup FILE, backup --verify FILE|DIR, backup --follow DIR.
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <ostream>

#include "coordinator/base/crc32c.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/ensemble/archiver.h"
#include "coordinator/cli/ensemble/backup_client.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"

namespace synod::cli {
namespace {

struct BackupOptions {
  std::string path;
  bool verify = false;
  bool follow = false;
  std::string backup_every;
};

void PrintChain(Environment& env, const backup::ChainSummary& chain) {
  if (env.settings.json) {
    env.io.out << JsonText({{"chain", chain.chain},
                            {"ensemble_id", IdText(chain.first.ensemble.value())},
                            {"lineage_id", IdText(chain.first.lineage.value())},
                            {"backups", chain.backups},
                            {"entries", chain.entries},
                            {"first_zxid", chain.first.zxid.value()},
                            {"first_time_ms", chain.first.time_ms},
                            {"last_zxid", chain.last_zxid.value()},
                            {"last_index", chain.last_index.value()},
                            {"complete_until_ms", chain.complete_until_ms},
                            {"torn_bytes", chain.torn_bytes}})
               << std::endl;
    return;
  }
  env.io.out << "Verified chain " << chain.chain << " of ensemble " << IdText(chain.first.ensemble.value()) << ": zxid "
             << chain.first.zxid.value() << " to " << chain.last_zxid.value() << ", " << WallTime(chain.first.time_ms)
             << " to " << WallTime(chain.complete_until_ms) << " (backups: " << chain.backups
             << ", log entries: " << Grouped(chain.entries) << ").";
  if (chain.torn_bytes > 0) {
    env.io.out << " The newest file ends in " << chain.torn_bytes
               << " bytes of an incomplete entry: the archiver is writing it or was killed, or the file was truncated.";
  }
  env.io.out << std::endl;
}

int VerifyBackupPath(Environment& env, const std::string& path) {
  storage::PosixFileSystem fs;
  const Interrupts interrupts;
  std::optional<Progress> bar;
  const backup::ReadProgress progress = VerifyProgress(env, path, &interrupts, &bar);
  const auto fail = [&](const absl::Status& status) {
    return interrupts.interrupted() ? env.Interrupted("nothing was verified") : env.Fail(status);
  };
  if (fs.IsDirectory(path)) {
    const auto chains = backup::VerifyArchive(&fs, path, progress);
    bar.reset();
    if (!chains.ok()) return fail(chains.status());
    for (const backup::ChainSummary& chain : *chains) PrintChain(env, chain);
    return kExitOk;
  }
  const absl::StatusOr<backup::Header> header = backup::VerifyBackup(&fs, path, progress);
  bar.reset();
  if (!header.ok()) return fail(header.status());
  std::error_code error;
  const uint64_t bytes = std::filesystem::file_size(path, error);
  PrintBackup(env, path, {*header, error ? 0 : bytes, ""});
  return kExitOk;
}

// The same after a restart, so that the servers do not retain log for the previous process too.
uint64_t ArchiverId(const std::string& directory) {
  char host[256] = {};
  gethostname(host, sizeof host - 1);
  std::error_code error;
  return uint64_t{Crc32c(host)} << 32 | Crc32c(std::filesystem::canonical(directory, error).native()) | 1;
}

int RunBackup(Environment& env, const BackupOptions& options) {
  if (options.path.empty() || options.path == "-")
    return env.UsageError("backup needs the name of a file or directory; it cannot use a pipe");
  if (options.verify) return VerifyBackupPath(env, options.path);
  const bool local = env.settings.strength == client::ReadStrength::kLocal;
  if (local && options.follow) return env.UsageError("--follow needs a quorum; leave out --strength local");
  const std::optional<absl::Duration> every = ParseTime(options.backup_every.empty() ? "24h" : options.backup_every);
  if (!every) return env.UsageError("--backup-every: " + NotATime(options.backup_every));
  if (*every < absl::Seconds(1)) return env.UsageError("--backup-every " + options.backup_every + " is less than 1s");
  std::vector<std::string> addresses = env.Addresses();
  std::vector<client::Credential> credentials;
  if (addresses.empty() || !env.FillCredentials(&credentials)) return kExitUsage;
  if (!env.Chroot().empty()) env.Notice("a backup holds the whole tree, not only " + env.Chroot());

  Interrupts interrupts;
  BackupClient client(&env, std::move(addresses), std::move(credentials), &interrupts);
  if (options.follow) {
    storage::PosixFileSystem fs;
    absl::StatusOr<backup::ArchiveWriter> archive = backup::ArchiveWriter::Open(&fs, options.path);
    if (!archive.ok()) return env.Fail(archive.status());
    const absl::Status ended = Archiver(&env, &client, &*archive, &interrupts, ArchiverId(options.path), *every).Run();
    return ended.ok() ? kExitOk : env.Fail(ended);
  }
  v1::BeginBackupRequest request;
  request.set_local(local);
  const absl::StatusOr<TakenBackup> taken = client.Take(options.path, std::move(request));
  if (!taken.ok()) return interrupts.interrupted() ? env.Interrupted() : env.Fail(taken.status());
  PrintBackup(env, options.path, *taken);
  return kExitOk;
}

}  // namespace

void AddBackup(CLI::App& app, Environment& env, Run& run) {
  auto options = std::make_shared<BackupOptions>();
  CLI::App* verb = app.add_subcommand("backup", "Back up the ensemble, archive its log, or verify a backup");
  verb->add_option("PATH", options->path, "The backup file, or the archive directory")->required();
  CLI::Option* verify =
      verb->add_flag("--verify", options->verify, "Check a backup or an archive directory; needs no server");
  CLI::Option* follow = verb->add_flag("--follow", options->follow,
                                       "Keep an archive of backups and the log in a directory, until interrupted")
                            ->excludes(verify);
  verb->add_option("--backup-every", options->backup_every,
                   "With --follow: the TIME between the archive's backups (default 24h)")
      ->needs(follow);
  verb->footer(
      "A backup holds all znodes, ACLs and sessions, but no Kafka records. Taking one needs an administrator.\n"
      "With --strength local it needs no quorum, and may lack acknowledged writes.\n"
      "Examples:\n"
      "  synod backup synod.backup --auth-file /var/lib/synod/synod-admin.token\n"
      "  synod backup --verify synod.backup\n"
      "  synod backup --follow /backups/archive --auth-file admin.auth");
  verb->callback([options, &env, &run] { run = [options, &env] { return RunBackup(env, *options); }; });
}

}  // namespace synod::cli
