// The Synod ensemble that a mirror writes to.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/migration/zkdata/image.h"
#include "synod/v1/migration.pb.h"

namespace synod::mirror {

// One thread. The implementation adds the credentials and picks a server. The blocking calls try the servers in turn
// for a limited time, then return Unavailable; they return Cancelled after Ctrl-C.
class Target {
 public:
  virtual ~Target() = default;

  virtual absl::StatusOr<v1::DescribeMirrorReply> Describe() = 0;
  virtual absl::StatusOr<v1::MirrorState> Begin(const std::string& source) = 0;
  virtual absl::StatusOr<v1::MirrorState> Finish(v1::FinishMirrorRequest request) = 0;
  // Every znode and session, by a linearizable read.
  virtual absl::StatusOr<zkdata::Image> ReadImage() = 0;

  // One attempt, without blocking. REQUIRES: AwaitApply has returned the result of the previous one.
  virtual void StartApply(v1::MirrorBatch batch) = 0;
  // nullopt after `timeout`. Unavailable: the batch may or may not have been applied, and should be sent again.
  virtual std::optional<absl::StatusOr<v1::MirrorState>> AwaitApply(absl::Duration timeout) = 0;
  // Waits before the next attempt. It may return early.
  virtual void Pause(absl::Duration delay) = 0;
};

}  // namespace synod::mirror
