#include "tests/sim/brokers/outdated_disks.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_layout.h"
#include "broker/log/recovery.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/check.h"
#include "tests/sim/brokers/faults.h"
#include "tests/support/sim_file.h"

namespace synod::sim {

VolumeImage::VolumeImage(SimVolume& volume) : id_(volume.id()) {
  for (const std::string& path : volume.disk().Files(volume.path() + "/"))
    files_[path.substr(volume.path().size() + 1)] = volume.disk().Contents(path);
  // The volume itself may have faults.
  SimDisk copy;
  for (const auto& [name, bytes] : files_) copy.Put("/" + name, bytes);
  for (const auto& [name, bytes] : files_) {
    const std::string directory = name.substr(0, name.find('/'));
    const std::optional<broker::TopicPartition> replica = broker::replication::ParseReplicaName(directory);
    if (!replica.has_value() || copy.IsDirectory("/" + directory)) continue;
    SYNOD_CHECK(copy.CreateDirectories("/" + directory).ok());
    const broker::TopicId topic = broker::log::StoredTopic(&copy, "/" + directory).value_or(broker::TopicId());
    replicas_[{topic, replica->partition}] = directory;
  }
}

void VolumeImage::Restore(SimVolume& volume) const {
  volume.set_id(id_);
  for (const auto& [name, bytes] : files_) {
    const std::string path = absl::StrCat(volume.path(), "/", name);
    SYNOD_CHECK(volume.disk().CreateDirectories(path.substr(0, path.rfind('/'))).ok());
    volume.disk().Put(path, bytes);
  }
}

bool VolumeImage::Overlaps(SimVolume& other) const {
  const auto is_move = [](const auto& file) { return file.first.starts_with("moves/"); };
  const auto is_there = [&other](const auto& replica) {
    return !other.disk().Files(absl::StrCat(other.path(), "/", replica.second, "/")).empty();
  };
  return std::ranges::any_of(files_, is_move) || !other.disk().Files(other.path() + "/moves/").empty() ||
         std::ranges::any_of(replicas_, is_there);
}

void SimBroker::RollBack(SimVolume& volume, const VolumeImage& image) {
  Replace(volume);
  image.Restore(volume);
  ++counts_.rolled_back;
  for (const auto& [replica, directory] : image.replicas()) {
    held_[replica] = INT64_MAX;  // HeldBy lowers it to the end of the log when that is opened
    homes_[replica] = volume.path();
  }
}

// Like a lost disk, it strikes one broker at a time. Most runs have time for one such fault.
void BrokerFaults::OutdateDisks() {
  if (fragile_ != nullptr && judge_->Unsettled().empty() && judge_->Damaged().empty()) fragile_ = nullptr;
  if (fragile_ != nullptr) return;
  if (imaged_ == nullptr || imaged_->log_dir_id() != imaged_id_ || random_.OneIn(8)) return TakeImages();
  const auto features = below_->Get(std::string(broker::cluster::kFeaturesPath));
  if (!features.has_value() ||
      !broker::cluster::DecodeFeatures(features->data)->contains(broker::cluster::kLogComparisonFeature) ||
      (restores_ != nullptr && !judge_->Unsettled().empty())) {
    return;
  }
  SimBroker& victim = *(fragile_ = imaged_);
  // All stop at once, just after an acknowledgement; or the others first, which leaves it alone in sync; or only it.
  const bool all = !random_.OneIn(5);
  const absl::Duration later = absl::Milliseconds(!all || random_.OneIn(2) ? 0 : random_.Between(1500, 3500));
  say_(absl::StrCat(all ? "all brokers stop" : "one broker stops", ", for the disks of broker ", victim.id()));
  for (const auto& broker : *brokers_) {
    if (all && broker.get() != &victim) broker->Crash(CrashKind::kAny);
  }
  world_->At(later, [this, &victim] {
    if (!ended_) victim.Crash(CrashKind::kAny);
  });
  // By then nothing that it had sent can change an in-sync set.
  world_->At(later + absl::Milliseconds(600), [this, &victim] {
    if (fragile_ == &victim && imaged_ == &victim && !ended_) RollBack(victim);
    for (const auto& broker : *brokers_) StartLater(*broker, broker.get() == &victim && !random_.OneIn(4) ? 50 : 4000);
  });
}

// Of a broker that is down, if there is one, so that some images follow a clean stop.
void BrokerFaults::TakeImages() {
  const auto down = std::ranges::find_if(*brokers_, [](const auto& broker) { return !broker->up(); });
  SimBroker& broker = down == brokers_->end() ? Any() : **down;
  const auto unmounted = [](const auto& volume) { return volume->trouble() == SimVolume::Trouble::kUnmounted; };
  if (std::ranges::any_of(broker.volumes(), unmounted)) return;
  say_(absl::StrCat("the disks of broker ", broker.id(), " are copied"));
  imaged_ = &broker;
  imaged_id_ = broker.log_dir_id();
  images_.clear();
  for (const auto& volume : broker.volumes()) images_.emplace_back(*volume);
}

void BrokerFaults::RollBack(SimBroker& broker) {
  const auto& volumes = broker.volumes();
  const size_t chosen = random_.Below(volumes.size());
  const bool whole = volumes.size() == 1 || random_.OneIn(4) || std::ranges::any_of(volumes, [&](const auto& other) {
                       return other->trouble() == SimVolume::Trouble::kUnmounted ||
                              (other != volumes[chosen] && images_[chosen].Overlaps(*other));
                     });
  const auto keeps = [&](const broker::TopicId& topic, int32_t partition) {
    for (size_t i = 0; i < volumes.size(); ++i) {
      const bool restored = whole || i == chosen;
      if ((restored ? images_[i] : VolumeImage(*volumes[i])).replicas().contains({topic, partition})) return true;
    }
    return false;
  };
  // The timer of an earlier crash may have started it.
  const std::optional<size_t> alone = broker.up() ? std::nullopt : judge_->SurvivesRollback(broker.id(), keeps);
  if (!alone.has_value()) {
    fragile_ = nullptr;
    return;
  }
  ++Count(whole ? "outdated brokers" : "outdated directories");
  Count("sole in-sync replicas rolled back") += *alone;
  for (size_t i = 0; i < volumes.size(); ++i) {
    if (!whole && i != chosen) continue;
    say_(volumes[i]->path() + " is rolled back");
    broker.RollBack(*volumes[i], images_[i]);
  }
}

}  // namespace synod::sim
