// backup FILE, backup --verify FILE|DIR, backup --follow DIR, and the same with a bucket.
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <ostream>

#include "absl/time/clock.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_random.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/ensemble/archiver.h"
#include "coordinator/cli/ensemble/backup_client.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/store_arguments.h"
#include "coordinator/cli/stores/stored_archive.h"

namespace synod::cli {
namespace {

struct BackupOptions {
  std::string path;
  bool verify = false;
  bool follow = false;
  std::string backup_every;
  StoreArguments store;  // its location is `path`
  std::string download, keep, upload_every;
};

// Holds an archive on its way to or from a bucket. Only its owner may enter it.
class SpoolDirectory {
 public:
  SpoolDirectory() {
    std::error_code error;
    path_ = std::filesystem::temp_directory_path(error) / "synod-archive-XXXXXX";
    if (error || mkdtemp(path_.data()) == nullptr) path_.clear();
  }
  ~SpoolDirectory() {
    std::error_code error;
    if (!path_.empty()) std::filesystem::remove_all(path_, error);
  }
  SpoolDirectory(const SpoolDirectory&) = delete;

  absl::Status status() const {
    if (!path_.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError("cannot create a temporary directory; set TMPDIR to a writable one");
  }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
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
uint64_t ArchiverId(const std::string& location) {
  char host[256] = {};
  gethostname(host, sizeof host - 1);
  std::error_code error;
  const std::string name =
      stores::IsBucketUrl(location) ? location : std::filesystem::canonical(location, error).native();
  return uint64_t{Crc32c(host)} << 32 | Crc32c(name) | 1;
}

int ReadBucket(Environment& env, const BackupOptions& options, stores::ObjectStore* store) {
  storage::PosixFileSystem fs;
  const SpoolDirectory spool;
  const std::string& directory = options.verify ? spool.path() : options.download;
  absl::Status status = options.verify ? spool.status() : absl::OkStatus();
  if (status.ok()) status = stores::DownloadArchive(store, &fs, directory);
  if (!status.ok()) return env.interrupted() ? env.Interrupted("the download is incomplete") : env.Fail(status);
  return VerifyBackupPath(env, directory);
}

// `store` is null unless the path is a bucket.
int WriteBackup(Environment& env, const BackupOptions& options, stores::ObjectStore* store, Interrupts& interrupts) {
  const bool local = env.settings.strength == client::ReadStrength::kLocal;
  if (local && options.follow) return env.UsageError("--follow needs a quorum; leave out --strength local");
  const std::optional<absl::Duration> every = ParseTime(options.backup_every.empty() ? "24h" : options.backup_every);
  if (!every) return env.UsageError("--backup-every: " + NotATime(options.backup_every));
  if (*every < absl::Seconds(1)) return env.UsageError("--backup-every " + options.backup_every + " is less than 1s");
  const auto upload_every = ParseTime(options.upload_every.empty() ? "10s" : options.upload_every);
  if (!upload_every) return env.UsageError("--upload-every: " + NotATime(options.upload_every));
  const std::optional<absl::Duration> keep = ParseTime(options.keep);
  if (!options.keep.empty() && keep.value_or(absl::ZeroDuration()) < absl::Hours(2))
    return env.UsageError("--keep " + options.keep + " is not a time of at least 2h, such as 14d");
  std::vector<std::string> addresses = env.Addresses();
  std::vector<client::Credential> credentials;
  if (addresses.empty() || !env.FillCredentials(&credentials)) return kExitUsage;
  if (!env.Chroot().empty()) env.Notice("a backup holds the whole tree, not only " + env.Chroot());

  storage::PosixFileSystem fs;
  std::optional<SpoolDirectory> spool;
  if (store != nullptr && !spool.emplace().status().ok()) return env.Fail(spool->status());
  const std::string& location = spool ? spool->path() : options.path;
  stores::ArchiveUploader uploader(&fs, location, store, static_cast<uint32_t>(SystemRandom()));
  const auto upload = [&]() -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(const std::vector<backup::ArchiveFile> files, backup::ListArchive(&fs, location));
    for (const backup::ArchiveFile& file : files) {
      if (!file.is_backup) continue;
      SYNOD_ASSIGN_OR_RETURN(const backup::Header header, backup::ReadHeader(&fs, file.path));
      SYNOD_RETURN_IF_ERROR(stores::ClaimStoredArchive(store, IdText(header.lineage.value())));
    }
    SYNOD_ASSIGN_OR_RETURN(const bool has_backup, uploader.Upload(absl::ToUnixMillis(absl::Now())));
    if (!has_backup || !keep) return absl::OkStatus();
    return stores::PruneStoredArchive(store, absl::ToUnixMillis(absl::Now() - *keep));
  };
  BackupClient client(&env, std::move(addresses), std::move(credentials), &interrupts);
  if (options.follow) {
    absl::StatusOr<backup::ArchiveWriter> archive = backup::ArchiveWriter::Open(&fs, location);
    if (!archive.ok()) return env.Fail(archive.status());
    Archiver archiver(&env, &client, &*archive, &interrupts, ArchiverId(options.path), *every);
    if (spool) archiver.UploadTo({options.path, *upload_every, upload});
    const absl::Status ended = archiver.Run();
    return ended.ok() ? kExitOk : env.Fail(ended);
  }
  v1::BeginBackupRequest request;
  request.set_local(local);
  absl::StatusOr<TakenBackup> taken =
      client.Take(spool ? backup::ArchivePath(location, 1, 1, /*is_backup=*/true) : location, std::move(request));
  const absl::Status status = taken.ok() && spool ? upload() : taken.status();
  if (!status.ok()) return interrupts.interrupted() ? env.Interrupted() : env.Fail(status);
  PrintBackup(env, options.path, *taken);
  return kExitOk;
}

int RunBackup(Environment& env, const BackupOptions& options) {
  if (options.path.empty() || options.path == "-")
    return env.UsageError("backup needs the name of a file or directory; it cannot use a pipe");
  const bool bucket = stores::IsBucketUrl(options.path);
  if (!bucket && !(options.download + options.keep + options.upload_every).empty())
    return env.UsageError("--download, --keep and --upload-every need s3://BUCKET/PREFIX, not " + options.path);
  if (!bucket && options.verify) return VerifyBackupPath(env, options.path);
  Interrupts interrupts;
  if (!bucket) return WriteBackup(env, options, nullptr, interrupts);
  const auto store =
      StoreArguments{options.path, options.store.config_file, options.store.key_file}.Open(env, interrupts);
  if (!store.ok()) return env.UsageError(std::string(store.status().message()));
  if (options.verify || !options.download.empty()) return ReadBucket(env, options, store->get());
  return WriteBackup(env, options, store->get(), interrupts);
}

}  // namespace

void AddBackup(CLI::App& app, Environment& env, Run& run) {
  auto options = std::make_shared<BackupOptions>();
  CLI::App* verb = app.add_subcommand("backup", "Back up the ensemble, archive its log, or verify a backup");
  verb->add_option("PATH", options->path, "The backup file, the archive directory, or s3://BUCKET/PREFIX")->required();
  CLI::Option* verify =
      verb->add_flag("--verify", options->verify, "Check a backup or an archive directory; needs no coordinator");
  CLI::Option* follow = verb->add_flag("--follow", options->follow,
                                       "Keep an archive of backups and the log in a directory, until interrupted")
                            ->excludes(verify);
  verb->add_option("--backup-every", options->backup_every,
                   "With --follow: the TIME between the archive's backups (default 24h)")
      ->needs(follow);
  options->store.AddFileOptions(verb);
  verb->add_option("--upload-every", options->upload_every, "With --follow: the TIME between uploads (default 10s)")
      ->needs(follow);
  verb->add_option("--keep", options->keep, "Delete from a bucket what is not needed to go back this TIME")
      ->excludes(verify);
  verb->add_option("--download", options->download, "Copy a bucket's archive into a new directory, and verify it")
      ->type_name("DIR")
      ->excludes(verify)
      ->excludes(follow);
  verb->footer(
      "A backup holds all znodes, ACLs and sessions, but no Kafka records: see `synod topic backup`.\n"
      "Taking one needs an administrator.\n"
      "With --strength local it needs no quorum, and may lack acknowledged writes.\n"
      "Examples:\n"
      "  synod backup synod.backup --auth-file /var/lib/synod/synod-admin.token\n"
      "  synod backup --verify synod.backup\n"
      "  synod backup --follow /backups/archive --auth-file admin.auth");
  verb->callback([options, &env, &run] { run = [options, &env] { return RunBackup(env, *options); }; });
}

}  // namespace synod::cli
