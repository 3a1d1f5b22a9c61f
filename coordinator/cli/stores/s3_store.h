// A bucket of an S3-compatible service. It does not rely on conditional writes, which differ among services, and never
// deletes a version: in a versioned bucket, Delete leaves a delete marker.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::stores {

// As OpenStore, but without retries and encryption. The store's file is read again each second and after a refusal, so
// keys can be replaced.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(const StoreSettings& settings);

}  // namespace synod::stores
