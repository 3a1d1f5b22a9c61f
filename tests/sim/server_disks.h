// The disks of a simulated server: what crashes leave of them, and what rots or goes.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "coordinator/base/ids.h"
#include "coordinator/base/random.h"
#include "tests/support/memory_snapshot_store.h"
#include "tests/support/sim_file.h"

namespace synod::sim {

// What a server finds at its next start.
enum class Damage : uint8_t {
  kLogRecord,      // a bit of an acknowledged record, or of many in a row: mended from a peer (D5, D6)
  kHardStateCopy,  // one of the two copies of term and vote: mended from the other (D1)
  kHardState,      // both: the server starts over (D10)
  kIdentityCopy,   // the same for whose log it is (D2)
  kIdentity,
  kSnapshot,    // unreadable, or a record of it is gone or another one: the same
  kLogSegment,  // a file of the log is gone: the server starts over, or refuses and wants an operator
};
inline constexpr int kDamages = 7;
std::string DamageName(Damage damage);

class ServerDisks {
 public:
  static constexpr char kDirectory[] = "/data";

  SimDisk* files() { return files_.get(); }
  MemorySnapshotDisk* snapshots() { return snapshots_.get(); }
  // Empty ones in their place.
  void Replace();
  // A snapshot of the machine's disks, with what a running process has written but not synced.
  struct Image {
    std::map<std::string, std::string> files;
    MemorySnapshotDisk snapshots;
  };
  Image TakeImage() const;
  // REQUIRES that no process uses them.
  void PutBack(const Image& image);
  // Of a server's log: whose it is, and up to where the server had time to note that it was synced. What rots behind
  // that is taken for torn, as the design says (D5).
  struct Log {
    StorageId storage;
    LogIndex noted;
  };
  // REQUIRES that no process uses them, but for records of the log. False: there is nothing of that kind.
  bool Spoil(Damage damage, const Log& log, Random* random);
  // The same for all records of the log from `first` to `last`: mostly not even their headers can be read.
  bool SpoilRecords(LogIndex first, LogIndex last, const Log& log, Random* random);
  // Whether anything but crashes ever happened to them. If not, a server finds there what it has synced.
  bool spoiled() const { return spoiled_; }
  void SetFull(bool full);

 private:
  bool SpoilOne(Damage damage, const Log& log, Random* random);
  bool SpoilCopies(const std::string& prefix, bool both, Random* random);
  bool FlipLogBit(const Log& log, Random* random);
  bool SpoilSnapshot(Random* random);
  void FlipBitOf(const std::string& path, Random* random);

  bool spoiled_ = false;
  std::unique_ptr<SimDisk> files_ = std::make_unique<SimDisk>();
  std::unique_ptr<MemorySnapshotDisk> snapshots_ = std::make_unique<MemorySnapshotDisk>();
};

}  // namespace synod::sim
