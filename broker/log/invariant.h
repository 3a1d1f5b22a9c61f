// Invariants that guard stored data, and so are also verified in production. A broken one is a bug, never bad input.
// It takes one partition offline, where a SYNOD_CHECK would end the broker.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace synod::broker::log {

absl::Status BrokenInvariant(const char* condition, const std::string& values);
// The disk is not at fault, and the log must not be changed any more.
bool IsBrokenInvariant(const absl::Status& status);

}  // namespace synod::broker::log

// Returns BrokenInvariant unless `condition` holds. The other arguments are those of StrCat, and name the values.
#define SYNOD_VERIFY(condition, ...)                                                       \
  do {                                                                                     \
    if (__builtin_expect(!(condition), 0))                                                 \
      return ::synod::broker::log::BrokenInvariant(#condition, absl::StrCat(__VA_ARGS__)); \
  } while (false)
