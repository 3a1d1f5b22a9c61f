// A simulated disk whose reads fail with EIO for a while, although no byte on it changes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "coordinator/base/random.h"
#include "tests/support/sim_file.h"

namespace synod::sim {

struct ReadErrors {
  std::string suffix;   // of the files whose reads fail
  uint64_t one_in = 1;  // how many of those reads
};

class ReadErrorDisk final : public SimDisk {
 public:
  explicit ReadErrorDisk(Random random) : random_(random) {}

  // Also for files that are open, and for bytes that are in memory. Lasts until the next call, through crashes.
  void SetReadErrors(std::optional<ReadErrors> errors) { errors_ = std::move(errors); }
  uint64_t failed_reads() const { return failed_reads_; }

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override;

 private:
  class File;

  absl::Status MayRead(const std::string& path);

  Random random_;
  std::optional<ReadErrors> errors_;
  uint64_t failed_reads_ = 0;
};

}  // namespace synod::sim
