// Reads from an identity provider, or from a file that stands for it, through libcurl.
#pragma once

#include <atomic>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/secret.h"

namespace synod::auth {

struct OAuthEndpoint {
  std::string url;      // file:, http:// or https://
  std::string ca_file;  // PEM; empty: the system's certificate authorities
  absl::Duration connect_timeout = absl::Seconds(5);
  absl::Duration read_timeout = absl::Seconds(5);

  bool is_file() const { return url.starts_with("file:"); }
  // For messages: without the query, which may hold a secret.
  std::string Shown() const;
};

struct OAuthPost {
  Secret authorization;  // the header's value
  std::string form;
};

// Blocks until the timeouts, or about a second after `stop` is set. Follows no redirect, uses no proxy, and takes at
// most 1 MiB. `post` and `stop` may be null. An error holds nothing of the response but its status.
absl::StatusOr<std::string> ReadOAuthEndpoint(const OAuthEndpoint& endpoint, const OAuthPost* post = nullptr,
                                              const std::atomic<bool>* stop = nullptr);

}  // namespace synod::auth
