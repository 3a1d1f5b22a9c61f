// Copies a broker's disks, and later puts the copy in their place: a restored virtual machine or volume snapshot, or an
// old disk that is mounted again (B26).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/model/ids.h"
#include "tests/sim/brokers/sim_volume.h"

namespace synod::sim {

// The files of one log directory, as reads saw them at one moment.
class VolumeImage {
 public:
  explicit VolumeImage(SimVolume& volume);

  // REQUIRES: the volume is empty.
  void Restore(SimVolume& volume) const;
  // Whether it has something that is now on `other`, or either has an unfinished move. An operator would have to choose
  // between the two copies.
  bool Overlaps(SimVolume& other) const;

  const std::map<std::pair<broker::TopicId, int32_t>, std::string>& replicas() const { return replicas_; }

 private:
  std::string id_;
  std::map<std::string, std::string> files_;                             // by path below the directory
  std::map<std::pair<broker::TopicId, int32_t>, std::string> replicas_;  // with the name of the directory
};

}  // namespace synod::sim
