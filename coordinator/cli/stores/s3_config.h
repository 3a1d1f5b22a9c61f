// The file of --store-config: where an S3-compatible service is, and how to get the keys for it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/secret.h"

namespace synod::stores {

struct S3Credentials {
  std::string access_key_id;
  Secret secret_access_key;
  Secret session_token;  // may be empty

  // Whether they are complete, and fit into a request's headers.
  bool IsUsable() const;
  bool operator==(const S3Credentials&) const = default;
};

// An empty text or secret is not set. URLs have no slash at their end.
struct S3Config {
  std::string endpoint, region, ca_file, kms_key_id;
  bool virtual_host = false, correct_clock_skew = false;
  int parallel_requests = 48;
  std::string proxy, proxy_user;
  Secret proxy_password;

  // One of these three is set.
  S3Credentials credentials;  // from the file or the environment
  Secret command;             // its arguments may be secret
  std::string web_identity_token_file;

  absl::Duration command_timeout = absl::Seconds(30);
  std::string sts_endpoint, role_arn;
};

// InvalidArgument names the file and the line, and none of its text.
absl::StatusOr<S3Config> ReadS3Config(const std::string& path);

// For a file that a person or another program keeps up to date.
absl::StatusOr<std::string> ReadSettingsFile(const std::string& path);

}  // namespace synod::stores
