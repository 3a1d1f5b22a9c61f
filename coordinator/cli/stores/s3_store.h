// A bucket of an S3-compatible service, through libcurl. It relies on neither conditional writes nor the service's
// checksums, which differ among services.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::stores {

// As OpenStore. The file is read again for each request, so keys can be replaced.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(const std::string& url, const std::string& config_file,
                                                         std::function<bool()> cancelled);

}  // namespace synod::stores
