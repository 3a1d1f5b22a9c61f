// The directory of `synod certs`: a certificate authority, and the hosts and users that it has certified.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"
#include "coordinator/cli/ensemble/certificate_authority.h"
#include "coordinator/runtime/files/posix_file.h"

namespace synod::cli {

// Every file is replaced atomically, and a certificate is written after the files that go with it. One thread.
class CertsDirectory {
 public:
  enum class Kind { kHost, kUser };

  // Creates the directory if necessary, and locks it.
  static absl::StatusOr<std::unique_ptr<CertsDirectory>> Open(const std::string& path);

  const std::string& root() const { return root_; }  // absolute
  std::string PathOf(Kind kind, const std::string& name) const;
  std::vector<std::string> Names(Kind kind);
  // nullopt: it has no certificate.
  absl::StatusOr<std::optional<CertificateSummary>> Find(Kind kind, const std::string& name);

  // Reads the authority and the stores' password, or creates them. Returns whether the authority is new.
  // `password_file` may be empty. With `only_list`, an existing authority needs no password, and Issue must not follow.
  absl::StatusOr<bool> Prepare(const std::string& password_file, bool only_list);
  const std::string& authority_certificate() const { return authority_.certificate; }
  // Writes all files of a host or user. An existing key is kept, so that a server that reloads never sees a key and a
  // certificate that do not match. REQUIRES: Prepare succeeded.
  absl::Status Issue(Kind kind, const CertificateRequest& request);

 private:
  CertsDirectory() = default;
  absl::Status PreparePassword(const std::string& password_file);
  absl::Status Write(const std::string& path, const std::string& bytes, bool secret);

  storage::PosixFileSystem files_;
  std::string root_;
  std::unique_ptr<storage::FileLock> lock_;
  KeyAndCertificate authority_;
  Secret password_;
};

}  // namespace synod::cli
