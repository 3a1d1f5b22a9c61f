#include "coordinator/cli/profile_store.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::cli {
namespace {

constexpr std::string_view kProfileSuffix = ".properties";
constexpr char kSelectionFile[] = "/selected";

bool IsProfileName(const std::string& name) {
  const auto alphanumeric = [](char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)); };
  const auto allowed = [&](char c) { return alphanumeric(c) || c == '.' || c == '_' || c == '-'; };
  return !name.empty() && name.size() <= 64 && alphanumeric(name[0]) && std::ranges::all_of(name, allowed);
}

// Also true of a dangling link, which must be an error and not an absent profile.
bool HasDirectoryEntry(const std::string& path) {
  struct stat info = {};
  return lstat(path.c_str(), &info) == 0;
}

absl::Status ProfileFileError(const char* action, const std::string& path) {
  const int error = errno;
  return absl::FailedPreconditionError(
      absl::StrCat("cannot ", action, " ", path, ": ", std::generic_category().message(error)));
}

absl::Status CheckOthersCannotChange(const std::string& path, mode_t type) {
  struct stat info = {};
  if (stat(path.c_str(), &info) != 0) return ProfileFileError("read", path);
  if ((info.st_mode & S_IFMT) != type) return absl::FailedPreconditionError(path + " is not a regular file");
  if (info.st_uid != 0 && info.st_uid != geteuid()) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " belongs to another user (uid ", info.st_uid, "); make yourself or root its owner"));
  }
  if ((info.st_mode & (S_IWGRP | S_IWOTH)) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(path, " is writable by others; run `chmod go-w ", path, "`"));
}

absl::StatusOr<std::string> ReadProfileFile(const std::string& directory, const std::string& path) {
  SYNOD_RETURN_IF_ERROR(CheckOthersCannotChange(directory, S_IFDIR));
  SYNOD_RETURN_IF_ERROR(CheckOthersCannotChange(path, S_IFREG));
  absl::StatusOr<std::string> text = ReadSmallFile(path);
  return text.ok() ? text
                   : absl::FailedPreconditionError(absl::StrCat("cannot read ", path, ": ", text.status().message()));
}

absl::Status WithSudoAdvice(const absl::Status& status, bool system) {
  if (status.ok()) return status;
  return absl::FailedPreconditionError(
      absl::StrCat(status.message(), system && geteuid() != 0 ? "; use sudo to change the host's profiles" : ""));
}

}  // namespace

ProfileDirectories DefaultProfileDirectories() {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  };
  if (const std::string only = variable("SYNOD_PROFILE_DIR"); !only.empty()) {
    std::error_code ignored;
    return {std::filesystem::absolute(only, ignored).native(), ""};
  }
  std::string config = variable("XDG_CONFIG_HOME");
  if (!config.starts_with('/')) config = variable("HOME").starts_with('/') ? variable("HOME") + "/.config" : "";
  return {config.empty() ? "" : config + "/synod/profiles", "/etc/synod/profiles"};
}

absl::Status ProfileStore::CheckHasDirectory(bool system) const {
  if (!directory(system).empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(system ? "--system cannot be used while SYNOD_PROFILE_DIR is set"
                                           : "there is no directory for your profiles; set HOME or SYNOD_PROFILE_DIR");
}

std::vector<Profile> ProfileStore::List() const {
  std::vector<Profile> profiles;
  for (const bool system : {false, true}) {
    if (directory(system).empty()) continue;
    std::vector<std::string> names;
    for (const std::string& file : storage::PosixFileSystem().List(directory(system)).value_or(names)) {
      if (file.ends_with(kProfileSuffix)) names.push_back(file.substr(0, file.size() - kProfileSuffix.size()));
    }
    std::ranges::sort(names);
    for (const std::string& name : names) {
      if (auto profile = Locate(name, system); profile.ok()) profiles.push_back(*std::move(profile));
    }
  }
  return profiles;
}

absl::StatusOr<Profile> ProfileStore::Locate(const std::string& name, bool system) const {
  if (!IsProfileName(name)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "\"", name,
        "\" is not a profile name; use up to 64 letters, digits and . _ -, and begin with a letter or digit"));
  }
  SYNOD_RETURN_IF_ERROR(CheckHasDirectory(system));
  return Profile{name, absl::StrCat(directory(system), "/", name, std::string(kProfileSuffix)), system};
}

absl::StatusOr<Profile> ProfileStore::Find(const std::string& name) const {
  for (const bool system : {false, true}) {
    absl::StatusOr<Profile> profile = Locate(name, system);
    if (profile.ok() ? HasDirectoryEntry(profile->path) : !IsProfileName(name)) return profile;
  }
  return absl::NotFoundError(absl::StrCat("there is no profile ", name, "; `synod profile list` lists the profiles"));
}

absl::StatusOr<std::optional<std::string>> ProfileStore::Selection(bool system) const {
  const std::string path = directory(system) + kSelectionFile;
  if (directory(system).empty()) return std::optional<std::string>();
  if (!HasDirectoryEntry(path)) {
    // After sudo, HOME may be another user's. Only Synod's own directories must be searchable.
    const bool denied = errno == EACCES;
    if (!denied || !(HasDirectoryEntry(directory(system)) ||
                     (!system && HasDirectoryEntry(storage::DirectoryOf(directory(system))))))
      return std::optional<std::string>();
  }
  SYNOD_ASSIGN_OR_RETURN(std::string name, ReadProfileFile(directory(system), path));
  absl::StripAsciiWhitespace(&name);
  return std::optional(std::move(name));
}

absl::StatusOr<std::optional<Profile>> ProfileStore::Selected() const {
  for (const bool system : {false, true}) {
    SYNOD_ASSIGN_OR_RETURN(const std::optional<std::string> name, Selection(system));
    if (!name.has_value()) continue;
    if (name->empty()) break;
    absl::StatusOr<Profile> profile = system ? Locate(*name, system) : Find(*name);
    if (profile.ok() && HasDirectoryEntry(profile->path)) return std::optional(*std::move(profile));
    return absl::FailedPreconditionError(absl::StrCat(directory(system), kSelectionFile,
                                                      " names a profile that does not exist; run `synod profile use",
                                                      system ? " --system" : "", "` with a name or --none"));
  }
  return std::optional<Profile>();
}

absl::Status ProfileStore::Load(Profile* profile) const {
  SYNOD_ASSIGN_OR_RETURN(const std::string text, ReadProfileFile(directory(profile->system), profile->path));
  absl::StatusOr<ProfileOptions> options = ParseProfile(text, directory(profile->system));
  if (!options.ok())
    return absl::FailedPreconditionError(absl::StrCat(profile->path, ": ", options.status().message()));
  profile->options = *std::move(options);
  return absl::OkStatus();
}

absl::Status ProfileStore::Write(const std::string& path, const std::string& text, bool system) const {
  // Whatever the umask is, the services must be able to read the host's files, and others must not change them.
  storage::PosixFileSystem files;
  if (!files.IsDirectory(directory(system))) {
    SYNOD_RETURN_IF_ERROR(files.CreateDirectories(directory(system)));
    if (chmod(directory(system).c_str(), system ? 0755 : 0700) != 0) return ProfileFileError("write", path);
  }
  SYNOD_RETURN_IF_ERROR(CheckOthersCannotChange(directory(system), S_IFDIR));
  SYNOD_ASSIGN_OR_RETURN(const auto file, backup::PrivateFile::Create(&files, path));
  const std::string_view part = text;
  SYNOD_RETURN_IF_ERROR(file->file()->Write(0, {&part, 1}));
  if (system && chmod(file->temporary_path().c_str(), 0644) != 0) return ProfileFileError("write", path);
  return file->Commit();
}

absl::Status ProfileStore::Save(const Profile& profile) const {
  const absl::StatusOr<std::string> text = ProfileText(profile.options);
  if (!text.ok())
    return absl::InvalidArgumentError(absl::StrCat("profile ", profile.name, ": ", text.status().message()));
  return WithSudoAdvice(Write(profile.path, *text, profile.system), profile.system);
}

absl::Status ProfileStore::Delete(const Profile& profile) const {
  if (unlink(profile.path.c_str()) != 0)
    return WithSudoAdvice(ProfileFileError("delete", profile.path), profile.system);
  for (const bool system : {false, true}) {
    if (system && !profile.system) continue;
    const std::string path = directory(system) + kSelectionFile;
    if (Selection(system).value_or(std::nullopt) == profile.name && unlink(path.c_str()) != 0)
      return ProfileFileError("delete", path);
  }
  return absl::OkStatus();
}

absl::Status ProfileStore::Select(const std::string& name, bool system) const {
  SYNOD_RETURN_IF_ERROR(CheckHasDirectory(system));
  return WithSudoAdvice(Write(directory(system) + kSelectionFile, name + "\n", system), system);
}

}  // namespace synod::cli
