// Turns the archive in a store into a directory that `synod-coordinator --restore` reads.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/ids.h"
#include "coordinator/cli/stores/stored_archive.h"
#include "coordinator/runtime/files/file.h"

namespace synod::stores {

// The file in which a download leaves its `damage`, for --verify and --restore.
inline constexpr char kDownloadErrorsFile[] = "download-errors";
// Writes that file in the directory `archive`, or removes it if there is no damage.
absl::Status RecordDownloadErrors(storage::FileSystem* fs, const std::string& archive,
                                  const std::vector<std::string>& damage);

// The subdirectory of an archive for the chains of a lineage that another has taken over from.
std::string LineageDirectory(const std::string& directory, EnsembleId lineage);

struct DownloadedArchive {
  std::vector<std::string> other_lineages;  // their directories
  std::vector<std::string> damage;          // what is missing or damaged, and what the directory lacks for it
  std::vector<std::string> notices;         // what is left out, and may or may not be damage
};

// `directory` is new, empty, or left by a download that failed, which this continues. It has no archive until all is
// downloaded. A backup whose upload did not end is left out. NotFound: the store has no backup.
absl::StatusOr<DownloadedArchive> DownloadArchive(ObjectStore* store, storage::FileSystem* fs,
                                                  const std::string& directory, const ArchiveProgress& progress);

}  // namespace synod::stores
