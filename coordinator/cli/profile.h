// A profile: connection options under a name, and their text in a file. It holds the paths of secrets, never a secret.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// Each key is the name of a global option without its dashes. Only auth-file can repeat. Paths are absolute.
using ProfileOptions = std::vector<std::pair<std::string, std::string>>;

struct Profile {
  std::string name;
  std::string path;     // of its file
  bool system = false;  // it is the host's, not the user's
  ProfileOptions options = {};
};

// Relative paths are taken from `directory`. InvalidArgument names the line, and never repeats a value.
absl::StatusOr<ProfileOptions> ParseProfile(std::string_view text, const std::string& directory);
// InvalidArgument: ParseProfile would refuse the text, or read other values.
absl::StatusOr<std::string> ProfileText(const ProfileOptions& options);

// The values in `settings` of the options that `flags` names. InvalidArgument: one is a secret, or a missing file.
absl::StatusOr<ProfileOptions> OptionsToStore(Settings settings, const std::set<std::string>& flags);
// Leaves out the options that are in `given`, and those that belong to one of them, as --key does to --cert.
ProfileOptions OptionsNotGiven(ProfileOptions options, const std::set<std::string>& given);
// REQUIRES: `options` are from ParseProfile.
void ApplyProfileOptions(const ProfileOptions& options, Settings* settings);

// The connection options for which an environment variable is set.
std::set<std::string> OptionsInEnvironment();
// Undoes the variables of these options. REQUIRES: they are from OptionsInEnvironment.
void ResetOptions(const std::set<std::string>& options, Settings* settings);

}  // namespace synod::cli
