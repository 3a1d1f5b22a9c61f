// Which log directories a broker owns, and which of them each path of log.dirs holds (B24). The files and the order of
// their updates are in docs/internals/formats/log_directory.md.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/server/meta_properties.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::server {

// Open and Save run at the start; Verify afterwards, on any thread. An index is a position in Options::locations.
class DirectorySet {
 public:
  static constexpr char kLockFile[] = "/.lock";

  struct Location {
    std::string path;
    storage::FileSystem* files = nullptr;
    std::function<bool()> hangs = [] { return false; };  // while true, the path is not touched
  };
  struct Options {
    std::vector<Location> locations;
    BrokerId broker = kNoBroker;       // kNoBroker: whichever the directories belong to
    std::vector<std::string> removed;  // synod.log.dirs.removed
    std::function<std::string()> fresh_id;
  };

  // Locks the directories, and creates new ones unless a member is missing. FailedPrecondition: another broker runs on
  // one, or they do not form this broker's set. Any other error: no directory is usable.
  static absl::StatusOr<std::unique_ptr<DirectorySet>> Open(Options options);

  const StorageIdentity& identity() const { return identity_; }
  bool any_removed() const { return !membership_.removed.empty(); }
  // The directory whose id is the storage id, or the path where it is expected; otherwise 0.
  size_t first() const;
  // Whether Open could lock it.
  bool usable(size_t index) const { return slots_[index].problem.ok(); }

  // Records the identity and the members; durable when it returns. Call it once, before the broker registers. The
  // replicas of a first directory that did not say whose it is move to quarantine (B9).
  absl::Status Save(BrokerId broker, std::string cluster_id);

  // Implements log::Volume::verify. It writes nothing, and holds the lock only while it succeeds, so that a failed disk
  // can be unmounted.
  absl::Status Verify(size_t index);
  // Implements log::Volume::id.
  std::string IdOf(size_t index);

 private:
  struct Slot : Location {
    explicit Slot(Location location) : Location(std::move(location)) {}

    MetaProperties meta;        // as read by Open or written by Save
    bool has_replicas = false;  // known only if it has not joined
    absl::Status problem;       // why it was not usable at the start
    std::string id;             // of the directory here; empty if unknown. Guarded by ids_mutex_, and set only once
    std::mutex lock_mutex;      // guards the following; held while waiting for this disk
    std::unique_ptr<storage::FileLock> lock;
  };

  explicit DirectorySet(Options options);

  static absl::Status Inspect(Slot* slot);
  static absl::Status Claim(Slot* slot);
  static absl::Status Lock(Slot* slot);
  absl::Status FindIdentity();
  absl::Status FindMembers();
  absl::Status CheckNewcomers() const;
  absl::Status ClaimAll();

  absl::Status Write(Slot* slot, const DirectoryMembership& membership);
  void EnrollNewcomers();
  absl::Status PublishMembers();

  absl::Status Recognize(Slot* slot, const absl::StatusOr<MetaProperties>& found);
  absl::Status NotMounted(const Slot& slot, const std::string& finding) const;
  std::string DescribeMissing() const;

  const Options options_;
  std::deque<Slot> slots_;
  StorageIdentity identity_;
  DirectoryMembership membership_;
  std::mutex ids_mutex_;           // never held while waiting for a disk
  std::set<std::string> missing_;  // members that no path has shown yet; guarded by ids_mutex_
};

}  // namespace synod::broker::server
