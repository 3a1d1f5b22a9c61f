// How one entry of an administrative request ended.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/store.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/model/error_code.h"
#include "coordinator/base/executor.h"

namespace synod::broker::handlers {

struct EntryResult {
  ErrorCode error = ErrorCode::kNone;
  std::string message;  // with an error, for people: what is wrong, and what would be right

  bool ok() const { return error == ErrorCode::kNone; }
  // As responses carry them.
  int16_t code() const { return static_cast<int16_t>(error); }
  std::optional<std::string> text() const { return ok() ? std::nullopt : std::optional(message); }
};

// A write that neither happened nor met a condition that does not hold: clients try again after this one.
inline EntryResult NotWritten(const cluster::WriteOutcome& write) {
  return {ErrorCode::kRequestTimedOut, "the ensemble did not confirm the change: " + write.message};
}

// Ends an entry; called once.
using Done = absl::AnyInvocable<void(EntryResult)>;

// `done` with the first outcome there is: what the result is called with, or REQUEST_TIMED_OUT after `timeout_ms` (0 or
// less: as soon as what was begun is on its way). What was begun goes on. If nobody holds the result any more nothing
// happens.
inline Done Within(Executor* executor, int32_t timeout_ms, Done done) {
  auto open = std::make_shared<Done>(std::move(done));
  const auto end = [](Done* done, EntryResult outcome) {
    if (*done) std::exchange(*done, nullptr)(std::move(outcome));
  };
  executor->PostAfter(absl::Milliseconds(timeout_ms < 0 ? 0 : timeout_ms), [weak = std::weak_ptr(open), end] {
    const auto open = weak.lock();
    if (open) end(open.get(), {ErrorCode::kRequestTimedOut, "the request timed out; the operation may still complete"});
  });
  return [open, end](EntryResult outcome) { end(open.get(), std::move(outcome)); };
}

}  // namespace synod::broker::handlers
