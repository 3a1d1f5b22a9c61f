// The files of the user's and the host's profiles: NAME.properties for each, and `selected` with one name.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/profile.h"

namespace synod::cli {

// SYNOD_PROFILE_DIR alone if it is set; otherwise the user's configuration directory and /etc/synod/profiles.
ProfileDirectories DefaultProfileDirectories();

// A directory that is missing has no profiles. A file is read only if nobody but the caller and
// root can change it, because it decides where credentials go. Errors name the file and what to do.
class ProfileStore {
 public:
  explicit ProfileStore(ProfileDirectories directories) : directories_(std::move(directories)) {}

  // These return profiles without their options. List has the user's first, and each part is sorted by name.
  std::vector<Profile> List() const;
  // The user's hides the host's of the same name. InvalidArgument: a malformed name. NotFound: there is none.
  absl::StatusOr<Profile> Find(const std::string& name) const;
  // Where such a profile is or would be.
  absl::StatusOr<Profile> Locate(const std::string& name, bool system) const;
  // The user's selection, which may be "none"; without one, the host's.
  absl::StatusOr<std::optional<Profile>> Selected() const;

  absl::Status Load(Profile* profile) const;
  // Replaces the file atomically. InvalidArgument: the options are no valid profile.
  absl::Status Save(const Profile& profile) const;
  // Also deletes the selections that name it.
  absl::Status Delete(const Profile& profile) const;
  // An empty name selects none.
  absl::Status Select(const std::string& name, bool system) const;

 private:
  const std::string& directory(bool system) const { return system ? directories_.system : directories_.user; }
  absl::Status CheckHasDirectory(bool system) const;
  // nullopt: that directory has no selection.
  absl::StatusOr<std::optional<std::string>> Selection(bool system) const;
  absl::Status Write(const std::string& path, const std::string& text, bool system) const;

  const ProfileDirectories directories_;
};

}  // namespace synod::cli
