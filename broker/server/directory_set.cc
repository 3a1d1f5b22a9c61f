#include "broker/server/directory_set.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/log/downgrade_guard.h"
#include "broker/log/log_files.h"
#include "broker/replication/quarantine/quarantine.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

template <typename... Pieces>
absl::Status WrongDirectory(const Pieces&... pieces) {
  return absl::FailedPreconditionError(absl::StrCat(pieces...));
}

absl::StatusOr<MetaProperties> ReadUnlessHanging(const DirectorySet::Location& location) {
  if (location.hangs()) return absl::UnavailableError(location.path + " does not respond");
  return ReadMetaProperties(location.files, location.path);
}

}  // namespace

// ---- opening ----

DirectorySet::DirectorySet(Options options) : options_(std::move(options)) {
  for (const Location& location : options_.locations) slots_.emplace_back(location);
}

absl::StatusOr<std::unique_ptr<DirectorySet>> DirectorySet::Open(Options options) {
  auto set = std::unique_ptr<DirectorySet>(new DirectorySet(std::move(options)));
  for (Slot& slot : set->slots_) slot.problem = Inspect(&slot);
  SYNOD_RETURN_IF_ERROR(set->FindIdentity());
  SYNOD_RETURN_IF_ERROR(set->FindMembers());
  SYNOD_RETURN_IF_ERROR(set->CheckNewcomers());
  SYNOD_RETURN_IF_ERROR(set->ClaimAll());
  return set;
}

absl::Status DirectorySet::Inspect(Slot* slot) {
  SYNOD_ASSIGN_OR_RETURN(slot->meta, ReadUnlessHanging(*slot));
  slot->id = slot->meta.directory_id;
  if (slot->meta.joined()) return absl::OkStatus();
  const absl::StatusOr<std::vector<std::string>> entries = slot->files->List(slot->path);
  if (absl::IsNotFound(entries.status())) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(entries.status());
  slot->has_replicas = std::ranges::any_of(
      *entries, [](const std::string& entry) { return replication::ParseReplicaName(entry).has_value(); });
  return absl::OkStatus();
}

absl::Status DirectorySet::FindIdentity() {
  for (const Slot& slot : slots_) {
    const StorageIdentity& own = slot.meta.identity;
    if (options_.broker != kNoBroker && own.broker != kNoBroker && own.broker != options_.broker) {
      return WrongDirectory(slot.path, " belongs to broker ", own.broker.value(), ", but broker.id is ",
                            options_.broker.value(), ": check log.dirs and broker.id");
    }
    for (const Slot& earlier : slots_) {
      if (&earlier == &slot) break;
      const StorageIdentity& other = earlier.meta.identity;
      const auto same = [&](const char* what, const auto& here, const auto& there, const auto& unknown) {
        if (here == there || here == unknown || there == unknown) return absl::OkStatus();
        return WrongDirectory(slot.path, " belongs to ", what, here, ", but ", earlier.path, " to ", what, there,
                              ": mount the right disk, or take the wrong one out of log.dirs, or erase it");
      };
      SYNOD_RETURN_IF_ERROR(same("broker ", own.broker.value(), other.broker.value(), kNoBroker.value()));
      SYNOD_RETURN_IF_ERROR(same("cluster ", own.cluster_id, other.cluster_id, ""));
      SYNOD_RETURN_IF_ERROR(same("storage id ", own.storage_id, other.storage_id, ""));
      if (!slot.id.empty() && slot.id == earlier.id) {
        return WrongDirectory(earlier.path, " and ", slot.path, " both hold log directory ", slot.id,
                              ": keep only the current copy in log.dirs");
      }
    }
    if (own.broker != kNoBroker) identity_.broker = own.broker;
    if (!own.cluster_id.empty()) identity_.cluster_id = own.cluster_id;
    if (!own.storage_id.empty()) identity_.storage_id = own.storage_id;
  }
  return absl::OkStatus();
}

absl::Status DirectorySet::FindMembers() {
  for (const Slot& slot : slots_) {
    if (slot.meta.membership.generation > membership_.generation) membership_ = slot.meta.membership;
  }
  // Directories that were online at different times may each know of a removal that the other missed.
  std::set<std::string>& removed = membership_.removed;
  const size_t removed_before = removed.size();
  for (const Slot& slot : slots_) removed.merge(std::set(slot.meta.membership.removed));
  for (const std::string& id : options_.removed) {
    if (membership_.members.contains(id)) removed.insert(id);
    if (!removed.contains(id)) SLOG_WARN("synod.log.dirs.removed: this broker has no log directory {}", id);
  }
  for (const std::string& id : removed) membership_.members.erase(id);
  if (removed.size() != removed_before) ++membership_.generation;

  for (const auto& [id, path] : membership_.members) missing_.insert(id);
  for (const Slot& slot : slots_) {
    const bool is_member = missing_.erase(slot.id) > 0;
    if (removed.contains(slot.id) || (slot.meta.joined() && !is_member)) {
      return WrongDirectory(slot.path, " holds log directory ", slot.id,
                            ", which was removed from this broker (synod.log.dirs.removed), so its replicas are "
                            "stale: check that id; if it is right, take the path out of log.dirs, or erase it to add "
                            "it as a new directory");
    }
  }
  const auto vacant = std::ranges::count_if(slots_, [](const Slot& slot) { return slot.id.empty(); });
  if (std::ssize(missing_) <= vacant) return absl::OkStatus();
  return WrongDirectory("log.dirs has no path for log directory ", DescribeMissing(),
                        ": list it again, or give up its replicas by adding its id to synod.log.dirs.removed");
}

absl::Status DirectorySet::CheckNewcomers() const {
  const bool founding = membership_.members.empty();
  for (const Slot& slot : slots_) {
    if (founding) SYNOD_RETURN_IF_ERROR(slot.problem);  // it may be the only one that knows the set
    if (founding && !slot.id.empty()) {
      return WrongDirectory(slot.path, " was being added to log directories that are all missing (storage id ",
                            identity_.storage_id, "): mount them, or erase it to start without data");
    }
    if (slot.has_replicas && !(founding && &slot == &slots_.front())) {
      return WrongDirectory(slot.path,
                            " holds replicas, but no meta.properties that makes it a directory of this broker: restore "
                            "that file, or erase the directory, or take it out of log.dirs");
    }
  }
  return absl::OkStatus();
}

absl::Status DirectorySet::ClaimAll() {
  for (Slot& slot : slots_) {
    if (!slot.problem.ok()) continue;
    if (!slot.meta.joined() && !missing_.empty()) {
      slot.problem = absl::UnavailableError("another log directory was missing at the start");
      continue;
    }
    slot.problem = Claim(&slot);
    if (absl::IsFailedPrecondition(slot.problem)) return slot.problem;
  }
  if (membership_.members.empty()) {
    identity_.storage_id = slots_.front().id = options_.fresh_id();
    membership_ = {DirectoryMembership::kSingle, {{identity_.storage_id, ""}}, {}};
    return slots_.front().problem;
  }
  absl::Status status;
  for (const Slot& slot : slots_) {
    if (!slot.meta.joined()) continue;
    if (slot.problem.ok()) return absl::OkStatus();
    status.Update(slot.problem);
  }
  return status;
}

absl::Status DirectorySet::Claim(Slot* slot) {
  SYNOD_RETURN_IF_ERROR(slot->files->CreateDirectories(slot->path));
  SYNOD_RETURN_IF_ERROR(Lock(slot));
  SYNOD_ASSIGN_OR_RETURN(const MetaProperties locked, ReadMetaProperties(slot->files, slot->path));
  if (locked == slot->meta) return absl::OkStatus();
  return WrongDirectory(slot->path, " changed while the broker was starting: start it again");
}

absl::Status DirectorySet::Lock(Slot* slot) {
  slot->lock.reset();
  absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = slot->files->Lock(slot->path + kLockFile);
  if (absl::IsFailedPrecondition(lock.status())) {
    return WrongDirectory(slot->path,
                          ": another broker is using this log directory; stop it or change log.dirs, where no two "
                          "paths may lead to one directory");
  }
  SYNOD_ASSIGN_OR_RETURN(slot->lock, std::move(lock));
  return absl::OkStatus();
}

size_t DirectorySet::first() const {
  const std::string& id = identity_.storage_id;
  size_t index = 0;
  for (size_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].id == id) return i;
    if (!missing_.contains(id) || !slots_[i].id.empty()) continue;
    if (!slots_[index].id.empty() || slots_[i].path == membership_.members.at(id)) index = i;
  }
  return index;
}

// ---- saving ----

absl::Status DirectorySet::Save(BrokerId broker, std::string cluster_id) {
  identity_.broker = broker;
  identity_.cluster_id = std::move(cluster_id);
  if (membership_.generation == DirectoryMembership::kSingle) {
    Slot& slot = slots_[first()];
    if (slot.meta.identity.broker == kNoBroker)
      SYNOD_RETURN_IF_ERROR(replication::QuarantineAllReplicas(slot.files, slot.path));
    SYNOD_RETURN_IF_ERROR(Write(&slot, membership_));
  }
  EnrollNewcomers();
  return membership_.generation == DirectoryMembership::kSingle ? absl::OkStatus() : PublishMembers();
}

absl::Status DirectorySet::Write(Slot* slot, const DirectoryMembership& membership) {
  SYNOD_RETURN_IF_ERROR(slot->problem);
  const MetaProperties meta{identity_, slot->id, membership, slot->meta.guarded || slot->id != identity_.storage_id,
                            slot->meta.needs_replay};
  if (meta == slot->meta) {
    // An earlier process may have exited between the rename and the sync.
    const bool always_alone = slots_.size() == 1 && membership.generation == DirectoryMembership::kSingle;
    return always_alone ? absl::OkStatus() : slot->files->SyncDirectory(slot->path);
  }
  SYNOD_RETURN_IF_ERROR(
      log::ReplaceFile(slot->files, slot->path + log::kMetaProperties, EncodeMetaProperties(meta), /*durable=*/true));
  slot->meta = meta;
  return absl::OkStatus();
}

// A directory has its id before any list names it. Otherwise a crash would make it look unmounted.
void DirectorySet::EnrollNewcomers() {
  const size_t members_before = membership_.members.size();
  for (Slot& slot : slots_) {
    if (slot.meta.joined() || !slot.problem.ok()) continue;
    if (slot.id.empty()) slot.id = options_.fresh_id();
    slot.problem = Write(&slot, {});
    if (slot.problem.ok()) membership_.members[slot.id] = slot.path;
  }
  if (membership_.members.size() != members_before) ++membership_.generation;
}

// A directory joins only when all others list it. Then any one of them notices that it is missing.
absl::Status DirectorySet::PublishMembers() {
  for (const Slot& slot : slots_) {
    if (membership_.members.contains(slot.id)) membership_.members[slot.id] = slot.path;
  }
  absl::Status all_written;
  bool recorded = false;
  for (Slot& slot : slots_) {
    if (!slot.meta.joined()) continue;
    const absl::Status written = Write(&slot, membership_);
    if (!written.ok())
      SLOG_WARN("{}/meta.properties is not updated until the next start: {}", slot.path,
                std::string(written.message()));
    all_written.Update(written);
    recorded = recorded || slot.meta.membership.generation == membership_.generation;
  }
  for (Slot& slot : slots_) {
    if (slot.meta.joined() || !slot.problem.ok()) continue;
    slot.problem = all_written.ok() ? Write(&slot, membership_) : all_written;
    if (slot.problem.ok()) SLOG_INFO("added log directory {} with id {}", slot.path, slot.id);
  }
  return recorded ? absl::OkStatus() : all_written;
}

// ---- running ----

absl::Status DirectorySet::Verify(size_t index) {
  Slot* const slot = &slots_[index];
  const absl::StatusOr<MetaProperties> found = ReadUnlessHanging(*slot);
  if (storage::IsOutOfDescriptors(found.status())) return found.status();
  absl::Status status = Recognize(slot, found);
  const std::lock_guard lock(slot->lock_mutex);
  if (status.ok() && slot->lock == nullptr) return Lock(slot);
  // This fails on a file system that has turned read-only.
  if (status.ok()) status = slot->files->Open(slot->path + kLockFile, storage::OpenMode::kWrite).status();
  if (absl::IsNotFound(status)) return Lock(slot);
  if (!status.ok() && !storage::IsOutOfDescriptors(status)) slot->lock.reset();
  return status;
}

std::string DirectorySet::IdOf(size_t index) {
  const std::lock_guard lock(ids_mutex_);
  return slots_[index].id;
}

absl::Status DirectorySet::Recognize(Slot* slot, const absl::StatusOr<MetaProperties>& found) {
  const std::lock_guard lock(ids_mutex_);
  const bool failed_to_join = !slot->problem.ok() && !slot->meta.joined() && !slot->meta.directory_id.empty();
  if (failed_to_join || (slot->id.empty() ? missing_.empty() : !membership_.members.contains(slot->id))) {
    return WrongDirectory(slot->path, " could not be added (", slot->problem.message(),
                          "): restart the broker when all its disks work, or take the path out of log.dirs");
  }
  if (!found.ok()) return NotMounted(*slot, absl::StrCat(found.status().message(), " (check the disk)"));
  const std::string& id = found->directory_id;
  if (id.empty()) return NotMounted(*slot, slot->path + " has no meta.properties");
  if (found->identity != identity_ || (slot->id.empty() ? !missing_.contains(id) : id != slot->id)) {
    return NotMounted(*slot, absl::StrCat(slot->path, " holds log directory ", id, " of broker ",
                                          found->identity.broker.value(), " in cluster ", found->identity.cluster_id));
  }
  if (!found->joined() || found->membership.generation > membership_.generation ||
      !std::ranges::includes(membership_.removed, found->membership.removed)) {
    return WrongDirectory(slot->path,
                          " records a change of log.dirs that was unknown at the start: restart the broker");
  }
  if (missing_.erase(id) > 0) slot->id = id;
  return absl::OkStatus();
}

absl::Status DirectorySet::NotMounted(const Slot& slot, const std::string& finding) const {
  return WrongDirectory(finding, ": mount log directory ", slot.id.empty() ? DescribeMissing() : slot.id,
                        " there, or give up its replicas by restarting with ",
                        slots_.size() == 1 ? "an empty directory" : "its id in synod.log.dirs.removed");
}

std::string DirectorySet::DescribeMissing() const {
  return absl::StrJoin(missing_, " or ", [this](std::string* out, const std::string& id) {
    absl::StrAppend(out, id, " (last at ", membership_.members.at(id), ")");
  });
}

}  // namespace synod::broker::server
