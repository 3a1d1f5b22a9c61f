// What a replica has erased on purpose, so that recovery can tell it from segment files that went missing (B39).
//
// The values are the name of an empty file. A rename needs no space on a full disk, and no sync: names in one directory
// become durable in order, so the mark is never behind the deletions that follow it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/model/agreed_start.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

class PartitionDirectory;

struct StartMark {
  StoredStart agreed = {};
  int64_t erased = 0;  // segments below it may have been deleted

  // docs/internals/formats/partition_log.md. nullopt: it is the name of another file.
  std::string Name() const;
  static std::optional<StartMark> FromName(std::string_view name);
  bool operator==(const StartMark&) const = default;
};

// The latest mark among the `names` of the directory `path`. It removes any others, which a copy may have brought.
absl::StatusOr<StartMark> LoadStartMark(storage::FileSystem* files, const std::string& path,
                                        const std::vector<std::string>& names);

// Loop thread only. The default mark has no file.
class StartMarkFile {
 public:
  // `directory` must outlive it.
  StartMarkFile(PartitionDirectory* directory, const StartMark& found) : directory_(*directory), mark_(found) {}

  const StartMark& value() const { return mark_; }
  // After a shortage the value is unchanged.
  absl::Status Store(const StartMark& mark);

 private:
  PartitionDirectory& directory_;
  StartMark mark_;
};

}  // namespace synod::broker::log
