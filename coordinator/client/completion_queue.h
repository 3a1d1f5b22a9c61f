// The tags and the deadlines of a gRPC completion queue, for StreamLoop.
#pragma once

#include <grpc/support/time.h>

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "coordinator/client/stream_loop.h"

namespace synod::client {

// What the completion queue hands back. Deletes itself or not, as its owner decides.
struct Tag {
  virtual ~Tag() = default;
  virtual void Done(bool ok) = 0;
};

// A tag that forwards to a member.
template <typename T, void (T::*kMember)(bool)>
struct MemberTag : Tag {
  explicit MemberTag(T* owner) : owner(owner) {}
  void Done(bool ok) override { (owner->*kMember)(ok); }
  T* owner;
};

inline gpr_timespec GprTime(absl::Duration monotonic) {
  if (monotonic == absl::InfiniteDuration()) return gpr_inf_future(GPR_CLOCK_REALTIME);
  const absl::Duration wait = monotonic - MonotonicNow();
  if (wait <= absl::ZeroDuration()) return gpr_time_0(GPR_CLOCK_MONOTONIC);
  // Rounded up: waking just before the time would make the loop spin until it has come.
  const int64_t ns = std::min<int64_t>(absl::ToInt64Nanoseconds(wait), int64_t{3'600'000'000'000}) + 50'000;
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(ns, GPR_TIMESPAN));
}

}  // namespace synod::client
