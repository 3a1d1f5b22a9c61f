// Verifies about a megabyte of a segment as it is on the device, for the scrubber (B46).
//
// It only finds suspects: the file may have been replaced or truncated since the check was planned. A read of the log
// decides whether there is damage.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "broker/model/ids.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

struct SegmentCheck {
  struct Place {
    int64_t offset = 0;
    uint64_t file_id = 0;  // of the segment in which `position` is that of the next batch; 0: it is not known
    uint64_t position = 0;
  };
  enum class Finding : uint8_t {
    kIntact,
    kSuspect,  // the batch at `reached`, or the one before it
    kNoFile,
    kPostponed  // no descriptor was free
  };
  struct Result {
    Finding finding = Finding::kIntact;
    Place reached;
    uint64_t bytes = 0;
  };

  storage::FileSystem* file_system = nullptr;
  std::string path;
  Place from, end;  // the latter is the segment's
  bool gaps = false;
  std::map<int64_t, LeaderEpoch> epochs = {};  // by their first offsets

  // Any thread but the loop's. It adds nothing to the page cache. If it suspects corruption, it empties the cache of
  // the file, so that the next read sees the same bytes.
  Result Run() const;
};

}  // namespace synod::broker::log
