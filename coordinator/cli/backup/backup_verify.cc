#include "coordinator/cli/backup/backup_verify.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <ostream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/backup/backup_client.h"
#include "coordinator/cli/backup/spool_directory.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/stores/archive_download.h"
#include "coordinator/server/backup/archive.h"

namespace synod::cli {
namespace {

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

// `files` were listed before the chains were verified, because an archiver may be running.
absl::Status CheckNewestStateIsReached(Environment& env, storage::FileSystem* fs, const std::string& directory,
                                       const std::vector<backup::ArchiveFile>& files,
                                       const std::vector<backup::ChainSummary>& chains) {
  const backup::ChainSummary& newest = chains.back();
  if (!files.empty() && files.back().chain > newest.chain) {
    return absl::DataLossError(
        absl::StrCat(files.back().path, " has no backup before it, so the newest states cannot be restored"));
  }
  SYNOD_RETURN_IF_ERROR(backup::ArchiveReader::Open(fs, directory).status());
  for (const backup::ChainSummary& chain : chains) {
    if (chain.last_zxid <= newest.last_zxid || chain.complete_until_ms <= newest.complete_until_ms) continue;
    env.Notice(absl::StrCat("warning: a restore uses chain ", newest.chain, ", although chain ", chain.chain,
                            " reaches further; to use that one, move its files to another directory"));
  }
  return absl::OkStatus();
}

absl::Status VerifyDirectory(Environment& env, const std::string& directory, bool downloaded,
                             const Interrupts& interrupts) {
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const std::vector<backup::ArchiveFile> files, backup::ListArchive(&fs, directory));
  std::optional<Progress> bar;
  SYNOD_ASSIGN_OR_RETURN(const std::vector<backup::ChainSummary> chains,
                         backup::VerifyArchive(&fs, directory, VerifyProgress(env, directory, &interrupts, &bar)));
  bar.reset();
  for (const backup::ChainSummary& chain : chains) PrintChain(env, chain);
  SYNOD_RETURN_IF_ERROR(CheckNewestStateIsReached(env, &fs, directory, files, chains));
  if (fs.Exists(absl::StrCat(directory, "/", stores::kDownloadErrorsFile))) {
    return absl::DataLossError(
        absl::StrCat("the bucket had missing or damaged objects, so only the range above can be ",
                     "restored; --download lists them in the file ", stores::kDownloadErrorsFile));
  }
  // Only whole entries are uploaded.
  const auto torn = [](const backup::ChainSummary& chain) { return chain.torn_bytes > 0; };
  if (downloaded && std::ranges::any_of(chains, torn)) {
    const std::string damage = "the last object of a log is truncated";
    SYNOD_RETURN_IF_ERROR(stores::RecordDownloadErrors(&fs, directory, {damage}));
    return absl::DataLossError(damage + ", so only the range above can be restored");
  }
  return absl::OkStatus();
}

absl::Status VerifyFile(Environment& env, const std::string& path, const Interrupts& interrupts) {
  storage::PosixFileSystem fs;
  std::optional<Progress> bar;
  SYNOD_ASSIGN_OR_RETURN(const backup::Header header,
                         backup::VerifyBackup(&fs, path, VerifyProgress(env, path, &interrupts, &bar)));
  bar.reset();
  std::error_code error;
  const uint64_t bytes = std::filesystem::file_size(path, error);
  PrintBackup(env, path, {header, error ? 0 : bytes, ""});
  return absl::OkStatus();
}

int VerificationCode(Environment& env, const absl::Status& status, const Interrupts& interrupts) {
  if (status.ok()) return kExitOk;
  return interrupts.interrupted() ? env.Interrupted("nothing was verified") : env.Fail(status);
}

}  // namespace

int VerifyBackupPath(Environment& env, const std::string& path, const Interrupts& interrupts) {
  const absl::Status status = storage::PosixFileSystem().IsDirectory(path)
                                  ? VerifyDirectory(env, path, /*downloaded=*/false, interrupts)
                                  : VerifyFile(env, path, interrupts);
  return VerificationCode(env, status, interrupts);
}

int DownloadBucket(Environment& env, stores::ObjectStore* store, const std::string& directory,
                   const Interrupts& interrupts) {
  std::optional<SpoolDirectory> spool;
  if (directory.empty() && !spool.emplace().status().ok()) return env.Fail(spool->status());
  const std::string& path = spool ? spool->path() : directory;
  storage::PosixFileSystem fs;
  std::optional<Progress> bar;
  const auto downloaded = stores::DownloadArchive(store, &fs, path, [&](uint64_t done, uint64_t total) {
    if (!bar) bar.emplace(env.ProgressStream(), "download " + store->Where(""), total);
    bar->Set(done);
  });
  bar.reset();
  if (!downloaded.ok() && interrupts.interrupted())
    return env.Interrupted(spool ? "nothing was verified" : "run the command again to continue the download");
  if (!downloaded.ok()) return env.Fail(downloaded.status());
  for (const std::string& notice : downloaded->notices) env.Notice("warning: " + notice);
  int code = kExitOk;
  for (const std::string& damage : downloaded->damage) code = env.Fail(absl::DataLossError(damage));
  const auto verify = [&](const std::string& archive) {
    return VerificationCode(env, VerifyDirectory(env, archive, /*downloaded=*/true, interrupts), interrupts);
  };
  for (const std::string& other : downloaded->other_lineages) {
    env.Notice(spool ? "the bucket also has backups of an earlier lineage"
                     : "the backups of an earlier lineage are in " + other);
    code = std::max(code, verify(other));
    if (interrupts.interrupted()) return code;
  }
  return std::max(code, verify(path));
}

}  // namespace synod::cli
