// Encrypts the secrets among a broker's dynamic settings, so that the ensemble and its backups never hold them (A18).
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"

namespace synod::broker::server {

// `encoder_secret` is password.encoder.secret. Each call takes some milliseconds.
absl::StatusOr<std::string> SealSecret(const Secret& encoder_secret, const std::string& plain);
absl::StatusOr<std::string> UnsealSecret(const Secret& encoder_secret, const std::string& sealed);

}  // namespace synod::broker::server
