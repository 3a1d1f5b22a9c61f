#include "broker/replication/directories/log_directories.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "broker/cluster/features.h"
#include "broker/log/shortage.h"
#include "broker/replication/directories/replica_copy.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// Without asking the disk.
bool MayHold(LogDirectory* directory, const TopicPartition& name, const TopicId& id) {
  const auto& replicas = directory->contents()->replicas;
  const auto listed = replicas.find(name);
  return (listed != replicas.end() && (listed->second.empty() || listed->second == id)) ||
         directory->quarantine()->contents().contains({id, name});
}

}  // namespace

LogDirectories::LogDirectories(const LogDirectory::Parts& parts, const std::vector<log::Volume>& volumes)
    : image_(parts.image) {
  for (const log::Volume& volume : volumes)
    all_.push_back(std::make_unique<LogDirectory>(parts, volume, volumes.size()));
}

absl::Status LogDirectories::Start() {
  absl::Status status;
  for (const auto& directory : all_) status.Update(directory->Start());
  Reconcile();
  return open_count() > 0 ? absl::OkStatus() : status;
}

void LogDirectories::Reconcile() {
  std::map<TopicPartition, std::vector<LogDirectory*>> ready;
  for (const auto& directory : all_) {
    for (const auto& other : all_) {
      if (directory->is_open() && other != directory) directory->journal()->Merge(*other->journal());
    }
    for (const TopicPartition& name : directory->contents()->ready) ready[name].push_back(directory.get());
  }
  const auto lacks_descriptors = [](LogDirectory* holder) {
    return storage::IsOutOfDescriptors(holder->files()->List(holder->path() + kReadyFolder).status());
  };
  // An offline directory may have another ready copy, which must not outlast the first write to this one.
  for (const auto& [name, holders] : ready) {
    if (all_open() || (holders.size() == 2 && holders[0]->is_open() && holders[1]->is_open())) {
      // B12: a rename that cannot be synced would take a healthy directory offline.
      if (std::ranges::none_of(holders, lacks_descriptors)) ActivateReadyCopy(name, holders);
    } else {
      SLOG_WARN("{} was changing its log directory, and is offline until all are online or removed", name.ToString());
    }
  }
  // The first directory may have been unavailable when another got its first replica.
  const auto used = [](const auto& directory) { return !directory->contents()->replicas.empty(); };
  if (std::any_of(begin() + 1, end(), used)) PreventDowngrade();
}

size_t LogDirectories::open_count() const {
  return static_cast<size_t>(std::count_if(begin(), end(), std::mem_fn(&LogDirectory::is_open)));
}

LogDirectory* LogDirectories::Find(std::string path) const {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  const auto found = std::find_if(begin(), end(), [&path](const auto& directory) { return directory->path() == path; });
  return found == end() ? nullptr : found->get();
}

const ReplicaJournal& LogDirectories::journal() const {
  const auto open = std::find_if(begin(), end(), std::mem_fn(&LogDirectory::is_open));
  return *(open == end() ? all_.front() : *open)->journal();
}

Quarantine::Contents LogDirectories::quarantined() const {
  Quarantine::Contents all;
  for (const auto& directory : all_) all.merge(Quarantine::Contents(directory->quarantine()->contents()));
  return all;
}

absl::StatusOr<LogDirectory*> LogDirectories::Locate(const TopicPartition& name, const TopicId& id, bool is_new) {
  LogDirectory* found = nullptr;
  LogDirectory* related = nullptr;  // has it in quarantine, or something else under its name
  bool doubt = false;
  for (const auto& directory : all_) {
    if (directory->contents()->ready.contains(name)) return nullptr;
    doubt = doubt || (!directory->contents()->known && !is_new);
    if (!MayHold(directory.get(), name, id)) continue;
    absl::StatusOr<TopicId> stored = id;
    if (directory->is_open() && all_.size() > 1)
      stored = ReadReplicaTopicId(directory->files(), directory->PathOf(name));
    if (log::IsShortage(stored.status())) return stored.status();
    if (!stored.ok()) directory->Fail(stored.status());
    if (!stored.ok() || !directory->is_open()) {
      doubt = true;
    } else if (*stored != id) {
      if (related == nullptr || directory->quarantine()->contents().contains({id, name})) related = directory.get();
    } else if (found == nullptr) {
      found = directory.get();
    } else {
      SLOG_ERROR_LIMITED("{} is offline, because it is in both {} and {}: stop the broker and remove the older copy",
                         name.ToString(), found->path(), directory->path());
      return nullptr;
    }
  }
  if (found != nullptr || doubt) return found;
  return related != nullptr ? related : Place(name);
}

bool LogDirectories::Admit(LogDirectory* directory) {
  LogDirectory* const first = all_.front().get();
  if (!directory->is_open() || directory == first) return directory->is_open();
  if (!cluster::IsInForce(*image_, cluster::kLogDirsFeature)) return false;
  PreventDowngrade();
  return true;
}

// Where possible: the other disks must be usable when the first is full, slow or broken.
void LogDirectories::PreventDowngrade() {
  LogDirectory* const first = all_.front().get();
  if (!first->responsive() || first->slow()) return;
  const absl::Status status = first->log_files()->PreventDowngrade(first->PathOf({"any", 0}));
  if (!status.ok() && !log::IsShortage(status)) first->Fail(status);
}

// By the free space for each replica. The free space alone would put all partitions of a new topic on one disk.
LogDirectory* LogDirectories::Place(const TopicPartition& name) {
  const auto preferred = preferred_.extract(name);
  const auto rank = [&preferred](LogDirectory* directory) {
    const log::DiskSpace& space = *directory->log_files()->space();
    const auto replicas = static_cast<double>(directory->contents()->replicas.size() + 1);
    return std::tuple(directory->is_open(), !space.full(), !directory->cordoned(),
                      !preferred.empty() && preferred.mapped() == directory,
                      directory->responsive() && !directory->slow(),
                      (static_cast<double>(space.free_bytes()) + 1) / replicas);
  };
  LogDirectory* const first = all_.front().get();
  LogDirectory* best = first;
  for (const auto& directory : all_) {
    if (rank(directory.get()) > rank(best)) best = directory.get();
  }
  if (Admit(best)) return best;
  return first->is_open() ? first : nullptr;
}

}  // namespace synod::broker::replication
