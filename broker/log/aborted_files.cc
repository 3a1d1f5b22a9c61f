#include "broker/log/aborted_files.h"

#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "broker/log/log_files.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr char kAbortedSuffix[] = ".aborted";

std::string BlockPath(const std::string& directory, const AbortedIndex::Block& block) {
  return absl::StrFormat("%s/%020d-%08x%s", directory, block.marker_offset, block.crc, kAbortedSuffix);
}

std::set<std::string> BlockPaths(const std::string& directory, const std::vector<std::string>& names) {
  std::set<std::string> paths;
  for (const std::string& name : names) {
    if (name.ends_with(kAbortedSuffix)) paths.insert(absl::StrCat(directory, "/", name));
  }
  return paths;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> StoreAbortedBlocks(storage::FileSystem* file_system,
                                                            const std::string& directory, const LogState& state,
                                                            std::vector<std::string>* unsynced) {
  if (!state.transactions.used()) return std::vector<std::string>();
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, file_system->List(directory));
  std::set<std::string> unused = BlockPaths(directory, names);
  for (const AbortedIndex::Block& block : state.transactions.aborted().blocks()) {
    const std::string path = BlockPath(directory, block);
    if (unused.erase(path) > 0 || block.bytes == nullptr) continue;
    absl::Status status = WriteFile(file_system, path, *block.bytes);
    if (status.ok() && unsynced != nullptr) unsynced->push_back(path);
    if (status.ok() && unsynced == nullptr) status = SyncPath(file_system, path);
    if (!IsShortage(status)) SYNOD_RETURN_IF_ERROR(status);
  }
  return std::vector<std::string>(unused.begin(), unused.end());
}

absl::StatusOr<bool> LoadAbortedBlocks(storage::FileSystem* file_system, const std::string& directory,
                                       const std::vector<std::string>& names, AbortedIndex* index) {
  std::set<std::string> unused = BlockPaths(directory, names);
  size_t loaded = 0;
  for (size_t i = 0; i < index->blocks().size(); ++i) {
    const std::string path = BlockPath(directory, index->blocks()[i]);
    if (!unused.contains(path)) continue;
    SYNOD_ASSIGN_OR_RETURN(std::string bytes, ReadOrFail(file_system, path));
    if (index->Load(i, std::move(bytes))) loaded += unused.erase(path);
  }
  // They may be incomplete, and StoreAbortedBlocks trusts every file that it finds.
  for (const std::string& path : unused) SYNOD_RETURN_IF_ERROR(file_system->Remove(path));
  return loaded == index->blocks().size();
}

}  // namespace synod::broker::log
