// Credentials that expire: from a command in the format of AWS's credential_process, or from STS for a web identity.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/cli/stores/object_store.h"
#include "coordinator/cli/stores/s3_config.h"
#include "coordinator/cli/stores/s3_http.h"

namespace synod::stores {

struct ExpiringCredentials {
  S3Credentials credentials;
  absl::Time expiry = absl::InfiniteFuture();
};

// From the command or the web identity of `config`. No error has the token, the command or its output.
absl::StatusOr<ExpiringCredentials> FetchCredentials(const S3Config& config, S3Connections* connections,
                                                     const std::function<bool()>& cancelled);

// Any thread. One thread renews the credentials ahead of their expiry, while the others go on with the old ones. It
// fetches at most once a second.
class CredentialCache {
 public:
  using Fetch = absl::FunctionRef<absl::StatusOr<ExpiringCredentials>()>;

  CredentialCache(const Clock* clock, decltype(StoreSettings::warn) warn) : clock_(*clock), warn_(std::move(warn)) {}

  // `now` is by the service's clock, as far as that is known.
  absl::StatusOr<S3Credentials> Get(absl::Time now, Fetch fetch);
  // The service has refused these, so Get waits for new ones.
  void Refused(const S3Credentials& credentials);

 private:
  const Clock& clock_;
  const decltype(StoreSettings::warn) warn_;
  std::mutex fetching_;  // taken before mutex_
  std::mutex mutex_;     // guards what follows
  std::optional<ExpiringCredentials> current_;
  bool refused_ = false;
  absl::Status failure_;  // of the last fetch
  absl::Duration fetched_ = -absl::InfiniteDuration(), obtained_;
};

}  // namespace synod::stores
