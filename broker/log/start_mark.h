// What a replica has erased on purpose, so that recovery can tell it from segment files that went missing (B39).
//
// The values are the name of an empty file. A rename needs no space on a full disk, and no sync: names in one directory
// become durable in order, so the mark is never behind the deletions that follow it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "broker/model/agreed_start.h"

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
