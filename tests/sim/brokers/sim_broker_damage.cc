// What is done to the disks of a simulated broker while it is down.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/log_state.h"
#include "broker/log/recovery.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "tests/sim/brokers/sim_broker.h"

namespace synod::sim {

using broker::TopicPartition;

namespace {

// The first bytes of a segment file.
struct Extent {
  std::string path;
  uint64_t bytes = 0;
};

std::vector<Extent> CheckpointedSegments(SimDisk* disk, const std::string& directory) {
  const std::string checkpoint = absl::StrCat(directory, Sv(broker::log::kCheckpointName));
  if (!disk->Exists(checkpoint)) return {};
  const auto known = broker::log::LogState::Decode(disk->Contents(checkpoint));
  if (!known.ok()) return {};
  std::vector<Extent> segments;
  for (const broker::log::Segment& segment : known->segments) {
    const std::string path = directory + segment.LogName();
    if (segment.bytes > 0 && disk->Exists(path)) segments.push_back({path, segment.bytes});
  }
  return segments;
}

std::vector<Extent> AllSegments(SimDisk* disk, const std::string& directory) {
  std::vector<Extent> segments;
  for (const std::string& path : disk->Files(directory)) {
    if (path.ends_with(".log")) segments.push_back({path, disk->Contents(path).size()});
  }
  return segments;
}

// Up to the first batch that is torn.
std::vector<size_t> BatchPositions(std::string_view bytes) {
  std::vector<size_t> positions;
  for (size_t at = 0; bytes.size() - at >= broker::kBatchHeaderBytes;) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(bytes.substr(at));
    if (!header.Fault().empty() || header.size_bytes() > bytes.size() - at) break;
    positions.push_back(at);
    at += header.size_bytes();
  }
  return positions;
}

}  // namespace

void SimBroker::Wipe() {
  for (const auto& volume : volumes_) volume->Replace();
  held_.clear();
  tampered_ = true;
  log_dir_id_ = absl::StrCat("disk-", id_, "-", ++disks_);
}

bool SimBroker::LoseDirectory(const TopicPartition& partition, const broker::cluster::PartitionState& state) {
  SimVolume* const volume = VolumeOf(partition);
  if (volume == nullptr) return false;
  SimDisk* const disk = &volume->disk();
  const std::string directory = absl::StrCat(volume->path(), "/", partition.ToString());
  const broker::TopicId topic = broker::log::StoredTopic(disk, directory).value_or(broker::TopicId());
  if (topic.empty() || !disk->Rename(directory, absl::StrCat("/removed-", ++disks_)).ok()) return false;
  if (HeldEnd(topic, partition.partition) > 0) rejoins_.OnLost(topic, partition.partition, state);
  held_.erase({topic, partition.partition});
  tampered_ = true;
  return true;
}

bool SimBroker::Damage(const TopicPartition& partition) {
  SimVolume* const volume = VolumeOf(partition);
  if (volume == nullptr) return false;
  SimDisk* const disk = &volume->disk();
  const std::string directory = absl::StrCat(volume->path(), "/", partition.ToString(), "/");
  const std::vector<Extent> known = CheckpointedSegments(disk, directory);
  if (known.empty()) return false;
  const Extent& segment = known[random_.Below(known.size())];
  tampered_ = true;
  truncations_.OnRot();
  durability_.OnTampered();
  for (const std::string& path : disk->Files(volume->path() + "/wal/")) {
    const size_t size = disk->Contents(path).size();
    if (size > 0 && random_.OneIn(4)) disk->FlipBit(path, random_.Below(size), 0);
  }
  disk->FlipBit(segment.path, random_.Below(segment.bytes), static_cast<int>(random_.Below(8)));
  return true;
}

bool SimBroker::LoseFirstSegments(const TopicPartition& partition) {
  SimVolume* const volume = VolumeOf(partition);
  if (volume == nullptr) return false;
  SimDisk* const disk = &volume->disk();
  const std::string directory = absl::StrCat(volume->path(), "/", partition.ToString(), "/");
  const std::vector<Extent> known = CheckpointedSegments(disk, directory);
  if (known.empty()) return false;
  const uint64_t count = random_.Between(1, known.size());
  // The disk may be in trouble.
  if (!disk->Remove(known.front().path).ok()) return false;
  for (uint64_t i = 1; i < count; ++i) disk->Remove(known[i].path).IgnoreError();
  tampered_ = true;
  truncations_.OnRot();
  durability_.OnTampered();
  return true;
}

int SimBroker::DamageShare(const TopicPartition& partition, const Share& share) {
  SimVolume* const volume = VolumeOf(partition);
  if (volume == nullptr) return 0;
  SimDisk* const disk = &volume->disk();
  const std::vector<Extent> segments =
      CheckpointedSegments(disk, absl::StrCat(volume->path(), "/", partition.ToString(), "/"));
  int faults = 0;
  for (const Extent& segment : segments) {
    const std::string bytes = disk->Contents(segment.path);
    const std::vector<size_t> positions = BatchPositions(bytes);
    const auto batch_at = [&bytes](size_t position) {
      return broker::BatchHeader::Decode(std::string_view(bytes).substr(position));
    };
    if (share.remainder == 0 && !positions.empty() && batch_at(positions.back()).next_offset() <= share.end &&
        random_.OneIn(4)) {
      random_.OneIn(3) ? disk->Put(segment.path, bytes.substr(0, random_.Below(segment.bytes)))
                       : disk->Remove(segment.path).IgnoreError();
      ++faults;
      continue;
    }
    for (const size_t position : positions) {
      const broker::BatchHeader batch = batch_at(position);
      const uint64_t odds = std::min<uint64_t>(positions.size(), 40);
      if (batch.next_offset() > share.end || batch.base_offset % share.modulus != share.remainder ||
          !random_.OneIn(odds))
        continue;
      const int bit = static_cast<int>(random_.Below(8));
      const size_t byte = random_.Below(batch.size_bytes());
      SLOG_INFO("{}: flipping bit {} of byte {} of the batch with offsets {} to {}", segment.path, bit, byte,
                batch.base_offset, batch.last_offset());
      disk->FlipBit(segment.path, position + byte, bit);
      ++faults;
    }
  }
  tampered_ = true;
  truncations_.OnRot();
  durability_.OnTampered();
  return faults;
}

void SimBroker::DamageBatch(const TopicPartition& partition, int64_t offset) {
  SimVolume* const volume = VolumeOf(partition);
  SimDisk* const disk = &volume->disk();
  for (const Extent& segment : AllSegments(disk, absl::StrCat(volume->path(), "/", partition.ToString(), "/"))) {
    const std::string bytes = disk->Contents(segment.path);
    for (const size_t position : BatchPositions(bytes)) {
      const broker::BatchHeader batch = broker::BatchHeader::Decode(std::string_view(bytes).substr(position));
      if (batch.base_offset != offset) continue;
      disk->FlipBit(segment.path, position + random_.Between(broker::kBatchHeaderBytes, batch.size_bytes() - 1),
                    static_cast<int>(random_.Below(8)));
    }
  }
  tampered_ = true;
  truncations_.OnRot();
  durability_.OnTampered();
}

bool SimBroker::FlipHeaderBit(const TopicPartition& partition, bool checkpointed) {
  constexpr size_t kUncoveredBytes = 16;
  SimVolume* const volume = VolumeOf(partition);
  if (volume == nullptr) return false;
  SimDisk* const disk = &volume->disk();
  const std::string directory = absl::StrCat(volume->path(), "/", partition.ToString(), "/");
  const std::vector<Extent> segments =
      checkpointed ? CheckpointedSegments(disk, directory) : AllSegments(disk, directory);
  if (segments.empty()) return false;
  // The last segment and its last batch decide where the log seems to end.
  const Extent& segment = random_.OneIn(2) ? segments.back() : segments[random_.Below(segments.size())];
  const std::vector<size_t> batches = BatchPositions(disk->Contents(segment.path).substr(0, segment.bytes));
  if (batches.empty()) return false;
  const size_t batch = random_.OneIn(3) ? batches.back() : batches[random_.Below(batches.size())];
  // The lowest byte of a field gives the most plausible values.
  const size_t byte = random_.OneIn(2) ? 7 + 4 * random_.Below(3) : random_.Below(kUncoveredBytes);
  tampered_ = true;
  truncations_.OnRot();
  durability_.OnTampered();
  const int bit = static_cast<int>(random_.Below(8));
  const broker::BatchHeader header = broker::BatchHeader::Decode(disk->Contents(segment.path).substr(batch));
  SLOG_INFO("{}: flipping bit {} of byte {} of the batch with offsets {} to {} and epoch {}", segment.path, bit, byte,
            header.base_offset, header.last_offset(), header.leader_epoch);
  disk->FlipBit(segment.path, batch + byte, bit);
  return true;
}

}  // namespace synod::sim
