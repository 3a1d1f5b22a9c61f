// The file of --store-config: where an S3-compatible service is, and the keys for it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"

namespace synod::stores {

struct S3Config {
  std::string endpoint;  // without a slash at its end
  std::string region;
  std::string access_key_id;
  Secret secret_access_key;
  Secret session_token;  // may be empty
  std::string ca_file;   // empty: the system's
};

// InvalidArgument names the file and the line, and none of its text.
absl::StatusOr<S3Config> ReadS3Config(const std::string& path);

}  // namespace synod::stores
