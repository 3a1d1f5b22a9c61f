// Decides whether the disk of the log directory takes more records (B12).
//
// Appends stop while less than a reserve is free, which leaves room for checkpoints, retention and deletion. Another
// program may fill the reserve too; for that case a small ballast file is deleted when a checkpoint does not fit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

inline constexpr char kBallastFile[] = "/disk.reserve";

// Loop thread only.
class DiskSpace {
 public:
  // `file_system` must outlive this object.
  explicit DiskSpace(storage::FileSystem* file_system) : file_system_(file_system) {}

  // Until this is called every append is admitted.
  void Watch(std::string directory);
  // Measures the free space and ends the full state if there is room. Call about once a second.
  void Poll();

  // Whether `bytes` of records may be appended. ResourceExhausted: the disk is full.
  absl::Status Admit(uint64_t bytes);
  // An append that was admitted failed for lack of space.
  void OnAppendFailed(const absl::Status& status);
  // False: there is no ballast.
  bool ReleaseBallast();
  // Whether `bytes` are free, if necessary after releasing the ballast.
  bool MakeRoom(uint64_t bytes);

  bool full() const { return full_; }
  // As last measured, less the appends since; 0 if the file system reports no size.
  uint64_t free_bytes() const { return free_bytes_; }
  uint64_t total_bytes() const { return total_bytes_; }
  uint64_t refused_appends() const { return refused_appends_; }

 private:
  // False: the file system does not tell, and only a failed write shows that it is full.
  bool Measure();
  void BecomeFull(std::string_view why);
  void RestoreBallast();
  std::string BallastPath() const { return directory_ + kBallastFile; }

  storage::FileSystem* const file_system_;
  std::string directory_;
  uint64_t free_bytes_ = 0;
  uint64_t total_bytes_ = 0;
  uint64_t reserve_bytes_ = 0;
  uint64_t allowance_bytes_ = 0;  // may be appended before the next measurement
  uint64_t refused_appends_ = 0;
  bool full_ = false;
  bool has_ballast_ = false;
};

}  // namespace synod::broker::log
