#include "broker/replication/directories/disk_counter.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/rollback_mark.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/log_files.h"
#include "broker/log/shortage.h"
#include "broker/replication/directories/log_directory.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

std::string CounterName(int64_t value) { return absl::StrCat("counter.", value); }

std::optional<int64_t> CounterOf(const std::string& name) {
  int64_t value = 0;
  const bool valid = absl::SimpleAtoi(name.substr(name.find('.') + 1), &value) && value > 0 && value < INT64_MAX / 10;
  return valid && CounterName(value) == name ? std::optional(value) : std::nullopt;
}

// Leaves one counter. A rename needs no space, so a full disk takes it.
absl::Status StoreCounter(const log::Volume& volume, int64_t value) {
  SYNOD_RETURN_IF_ERROR(volume.verify());
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, volume.files->List(volume.path));
  const std::string path = absl::StrCat(volume.path, "/", CounterName(value));
  bool renamed = false;
  for (const std::string& name : names) {
    if (!CounterOf(name).has_value()) continue;
    if (name != CounterName(value))
      SYNOD_RETURN_IF_ERROR(volume.files->Rename(absl::StrCat(volume.path, "/", name), path));
    renamed = true;
  }
  if (!renamed) SYNOD_RETURN_IF_ERROR(log::WriteFile(volume.files, path, ""));
  return log::AsDirectorySyncResult(volume.files->SyncDirectory(volume.path));
}

}  // namespace

int64_t CounterAmong(const std::vector<std::string>& names) {
  int64_t lowest = INT64_MAX;
  for (const std::string& name : names) lowest = std::min(lowest, CounterOf(name).value_or(INT64_MAX));
  return lowest == INT64_MAX ? 0 : lowest;
}

std::optional<int64_t> DiskCounter::InImage() const {
  return directory_.image().disk_counter(directory_.broker(), directory_.volume().id());
}

int64_t DiskCounter::published() const { return std::max(acknowledged_, InImage().value_or(0)); }

bool DiskCounter::IsBehind() const { return directory_.contents()->counter < published(); }

void DiskCounter::Raise() {
  if (busy_ || directory_.volume().id().empty()) return;
  busy_ = true;
  raised_ = false;
  // A failed attempt may have stored its value, and no later one may be lower.
  const int64_t value = attempted_ = std::max({attempted_, directory_.contents()->counter, published()}) + 1;
  directory_.runner()->Run([volume = directory_.volume(), value] { return StoreCounter(volume, value); },
                           scope_.Bind([this, value, failures = directory_.failures()](const absl::Status& status) {
                             const bool same_disk = directory_.is_open() && failures == directory_.failures();
                             if (same_disk && status.ok()) return Publish(value);
                             busy_ = false;
                             if (same_disk && !log::IsShortage(status)) directory_.Fail(status);
                           }));
}

void DiskCounter::Publish(int64_t value) {
  directory_.contents()->counter = value;
  const std::string path = cluster::DiskCounterPath(directory_.broker(), directory_.volume().id());
  // An ensemble at its memory limit still takes a write that adds nothing (L11).
  cluster::Write write = InImage().has_value() ? cluster::Write::Set(path, cluster::EncodeDiskCounter(value), -1)
                                               : cluster::Write::Put(path, cluster::EncodeDiskCounter(value));
  write.make_parents = write.kind == cluster::Write::Kind::kPut;
  store_.Commit({std::move(write)}, scope_.Bind([this, value](const cluster::WriteOutcome& outcome) {
    busy_ = false;
    raised_ = outcome.result == cluster::WriteResult::kDone;
    if (raised_) acknowledged_ = value;
  }));
}

}  // namespace synod::broker::replication
