#include "broker/log/invariant.h"

#include "absl/strings/cord.h"

namespace synod::broker::log {
namespace {

constexpr char kBrokenInvariantPayload[] = "synod/broken-invariant";

}  // namespace

absl::Status BrokenInvariant(const char* condition, const std::string& values) {
  absl::Status status = absl::InternalError(absl::StrCat("broken invariant `", condition, "` (", values, ")"));
  status.SetPayload(kBrokenInvariantPayload, absl::Cord());
  return status;
}

bool IsBrokenInvariant(const absl::Status& status) { return status.GetPayload(kBrokenInvariantPayload).has_value(); }

}  // namespace synod::broker::log
