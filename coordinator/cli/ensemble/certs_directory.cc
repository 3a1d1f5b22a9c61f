#include "coordinator/cli/ensemble/certs_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/cli/ensemble/certs_settings.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::cli {
namespace {

constexpr int kAuthorityDays = 3650;

absl::Status AboutFile(const std::string& path, const absl::Status& status) {
  return absl::FailedPreconditionError(absl::StrCat(path, ": ", status.message()));
}

absl::StatusOr<std::string> ReadCertsFile(const std::string& path) {
  absl::StatusOr<std::string> text = ReadSmallFile(path);
  return text.ok() ? text : AboutFile(path, text.status());
}

absl::StatusOr<Secret> ReadStorePassword(const std::string& path) {
  absl::StatusOr<std::string> line = ReadFirstLine(path);
  if (!line.ok()) return AboutFile(path, line.status());
  // Java cannot open a PKCS12 store whose password is not ASCII.
  if (line->size() < 6 || !std::ranges::all_of(*line, [](char c) { return c > ' ' && c <= '~'; }))
    return absl::FailedPreconditionError(path + ": the password must be 6 or more ASCII characters, without spaces");
  return Secret(*std::move(line));
}

}  // namespace

absl::StatusOr<std::unique_ptr<CertsDirectory>> CertsDirectory::Open(const std::string& path) {
  std::unique_ptr<CertsDirectory> directory(new CertsDirectory);
  SYNOD_RETURN_IF_ERROR(directory->files_.CreateDirectories(path));
  const std::unique_ptr<char, void (*)(void*)> absolute(realpath(path.c_str(), nullptr), &free);
  if (absolute == nullptr) return absl::ErrnoToStatus(errno, path);
  directory->root_ = absolute.get();
  SYNOD_ASSIGN_OR_RETURN(directory->lock_, directory->files_.Lock(directory->root_ + "/.lock"));
  return directory;
}

std::string CertsDirectory::PathOf(Kind kind, const std::string& name) const {
  return absl::StrCat(root_, kind == Kind::kHost ? "/hosts/" : "/users/", name);
}

std::vector<std::string> CertsDirectory::Names(Kind kind) {
  std::vector<std::string> names = files_.List(PathOf(kind, "")).value_or(std::vector<std::string>());
  std::erase_if(names, [&](const std::string& name) { return !files_.Exists(PathOf(kind, name) + "/cert.pem"); });
  std::sort(names.begin(), names.end());
  return names;
}

absl::StatusOr<std::optional<CertificateSummary>> CertsDirectory::Find(Kind kind, const std::string& name) {
  const std::string path = PathOf(kind, name) + "/cert.pem";
  if (!files_.Exists(path)) return std::optional<CertificateSummary>();
  SYNOD_ASSIGN_OR_RETURN(const std::string pem, ReadCertsFile(path));
  absl::StatusOr<CertificateSummary> summary = SummarizeCertificate(pem);
  if (!summary.ok()) return AboutFile(path, summary.status());
  return std::optional(*std::move(summary));
}

absl::StatusOr<bool> CertsDirectory::Prepare(const std::string& password_file, bool only_list) {
  const std::string certificate = root_ + "/ca.pem";
  const std::string key = root_ + "/ca.key";
  const std::string trust_store = root_ + "/truststore.p12";
  const bool create = !files_.Exists(certificate);
  if (create && (files_.Exists(key) || files_.Exists(trust_store) || !Names(Kind::kHost).empty() ||
                 !Names(Kind::kUser).empty())) {
    return absl::FailedPreconditionError(
        certificate + " is missing, but the directory has files of a CA; restore it, or use an empty directory");
  }
  if (!only_list || !files_.Exists(trust_store)) SYNOD_RETURN_IF_ERROR(PreparePassword(password_file));
  if (create) {
    SYNOD_ASSIGN_OR_RETURN(authority_, NewAuthority(kAuthorityDays));
    SYNOD_RETURN_IF_ERROR(Write(key, authority_.key.Reveal(), /*secret=*/true));
    SYNOD_RETURN_IF_ERROR(Write(certificate, authority_.certificate, /*secret=*/false));
  } else {
    SYNOD_ASSIGN_OR_RETURN(authority_.certificate, ReadCertsFile(certificate));
  }
  if (files_.Exists(trust_store)) return create;
  const absl::StatusOr<std::string> store = Pkcs12TrustStore(authority_.certificate, password_);
  if (!store.ok()) return AboutFile(certificate, store.status());
  SYNOD_RETURN_IF_ERROR(Write(trust_store, *store, /*secret=*/false));
  return create;
}

absl::Status CertsDirectory::PreparePassword(const std::string& password_file) {
  const std::string path = root_ + "/store.password";
  const bool stored = files_.Exists(path);
  if (!password_file.empty() || stored) {
    SYNOD_ASSIGN_OR_RETURN(password_, ReadStorePassword(password_file.empty() ? path : password_file));
  } else if (files_.Exists(root_ + "/truststore.p12")) {
    return absl::FailedPreconditionError(path + " is missing; give the stores' password with --password-file");
  } else {
    SYNOD_ASSIGN_OR_RETURN(password_, NewStorePassword());
  }
  if (!stored) return Write(path, password_.Reveal() + "\n", /*secret=*/true);
  SYNOD_ASSIGN_OR_RETURN(const Secret in_use, ReadStorePassword(path));
  if (in_use == password_) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(password_file, " has another password than ", path));
}

absl::Status CertsDirectory::Issue(Kind kind, const CertificateRequest& request) {
  // It is kept off the servers, and a listing does without it.
  if (authority_.key.empty()) {
    const std::string path = root_ + "/ca.key";
    if (!files_.Exists(path)) return absl::FailedPreconditionError(path + " is missing; put it back for this command");
    SYNOD_ASSIGN_OR_RETURN(std::string key, ReadCertsFile(path));
    authority_.key = Secret(std::move(key));
  }
  const std::string directory = PathOf(kind, request.name);
  KeyAndCertificate own;
  const bool has_key = files_.Exists(directory + "/key.pem");
  if (has_key) {
    SYNOD_ASSIGN_OR_RETURN(std::string key, ReadCertsFile(directory + "/key.pem"));
    own.key = Secret(std::move(key));
  } else {
    SYNOD_ASSIGN_OR_RETURN(own.key, NewPrivateKey());
  }
  SYNOD_ASSIGN_OR_RETURN(own.certificate, IssueCertificate(authority_, own.key, request));
  std::map<std::string, std::string> secrets;
  if (kind == Kind::kUser) secrets = ClientConfigFiles(root_, request.name, password_);
  // The operator may have added settings to them.
  std::erase_if(secrets, [&](const auto& file) { return files_.Exists(absl::StrCat(directory, "/", file.first)); });
  if (!has_key) secrets["key.pem"] = own.key.Reveal();
  secrets["keystore.pem"] = own.key.Reveal() + own.certificate;
  SYNOD_ASSIGN_OR_RETURN(secrets["keystore.p12"], Pkcs12KeyStore(request.name, own, authority_.certificate, password_));
  SYNOD_RETURN_IF_ERROR(files_.CreateDirectories(directory));
  for (const auto& [name, bytes] : secrets)
    SYNOD_RETURN_IF_ERROR(Write(absl::StrCat(directory, "/", name), bytes, /*secret=*/true));
  return Write(directory + "/cert.pem", own.certificate, /*secret=*/false);
}

absl::Status CertsDirectory::Write(const std::string& path, const std::string& bytes, bool secret) {
  SYNOD_ASSIGN_OR_RETURN(const auto file, backup::PrivateFile::Create(&files_, path));
  const std::string_view part = bytes;
  SYNOD_RETURN_IF_ERROR(file->file()->Write(0, {&part, 1}));
  // A renewed file stays readable for the server that it was given to.
  const char* temporary = file->temporary_path().c_str();
  struct stat before = {};
  const bool replaces = stat(path.c_str(), &before) == 0;
  const mode_t mode = replaces ? before.st_mode & 0777 : (secret ? 0600 : 0644);
  if ((replaces && chown(temporary, before.st_uid, before.st_gid) != 0) || chmod(temporary, mode) != 0)
    return absl::ErrnoToStatus(errno, "cannot set the owner and mode of " + path);
  return file->Commit();
}

}  // namespace synod::cli
