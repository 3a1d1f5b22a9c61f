#include "broker/replication/quarantine/kept_replicas.h"

#include <map>
#include <utility>
#include <vector>

#include "broker/cluster/undeletion.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

constexpr size_t kRelabelsPerTurn = 4;

std::vector<Quarantine::Contents::key_type> NextToRelabel(const Quarantine::Contents& contents,
                                                          const cluster::ClusterImage& image) {
  std::vector<Quarantine::Contents::key_type> keys;
  for (auto next = contents.begin(); next != contents.end() && keys.size() < kRelabelsPerTurn; ++next) {
    const cluster::KeptTopic* const kept = image.kept(next->first.first);
    if (kept != nullptr && IsBeingUndeleted(*kept, image)) keys.push_back(next->first);
  }
  return keys;
}

}  // namespace

void KeptReplicas::FreeSpace() {
  for (const auto& directory : *parts_.directories) {
    if (!directory->responsive()) continue;
    if (const absl::Status status = FreeSpaceIn(directory.get()); !status.ok())
      parts_.on_error(directory.get(), status);
  }
}

absl::Status KeptReplicas::FreeSpaceIn(LogDirectory* directory) {
  const log::DiskSpace& space = *directory->log_files()->space();
  Quarantine& quarantine = *directory->quarantine();
  int64_t missing_bytes =
      cluster::BytesToKeepFree(static_cast<int64_t>(space.total_bytes())) - static_cast<int64_t>(space.free_bytes());
  if (space.full()) missing_bytes = INT64_MAX;
  if (missing_bytes <= 0 && quarantine.contents().size() <= kReplicasMax) return absl::OkStatus();
  std::map<std::pair<int64_t, TopicId>, int64_t> bytes_by_age;
  for (const auto& [key, log] : quarantine.contents()) {
    const cluster::KeptTopic* const kept = parts_.image->kept(key.first);
    if (kept != nullptr && !IsBeingUndeleted(*kept, *parts_.image))
      bytes_by_age[{kept->until_ms, key.first}] += log.bytes;
  }
  for (const auto& [topic, bytes] : bytes_by_age) {
    if (missing_bytes <= 0 && quarantine.contents().size() <= kReplicasMax) break;
    SYNOD_RETURN_IF_ERROR(quarantine.Erase(
        topic.second, missing_bytes > 0 ? "the topic was deleted, and the disk is short of space"
                                        : "the topic was deleted, and too many such replicas are kept"));
    missing_bytes -= bytes;
  }
  return absl::OkStatus();
}

void KeptReplicas::Relabel() {
  if (relabel_due_) return;
  for (const auto& directory : *parts_.directories) {
    if (!directory->responsive()) continue;
    const auto keys = NextToRelabel(directory->quarantine()->contents(), *parts_.image);
    absl::Status status;
    for (const auto& key : keys) {
      const cluster::KeptTopic& kept = *parts_.image->kept(key.first);
      if (status.ok())
        status = directory->quarantine()->Relabel(key, {kept.new_id, {kept.new_name, key.second.partition}});
    }
    if (!status.ok()) parts_.on_error(directory.get(), status);
    relabel_due_ |= status.ok() && keys.size() == kRelabelsPerTurn;
  }
  if (!relabel_due_) return;
  parts_.loop->PostAfter(absl::Milliseconds(1), scope_.Bind([this] {
    relabel_due_ = false;
    Relabel();
  }));
}

}  // namespace synod::broker::replication
