#include "coordinator/cli/credential_arguments.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"

namespace synod::cli {

void HideCredentialArguments(int argc, char** argv) {
  bool credential_follows = false;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    size_t secret = credential_follows ? 0 : word.find("digest-password:");
    credential_follows = false;
    for (const std::string_view option : {"--auth", "--zookeeper-auth"}) {
      if (word == option) credential_follows = true;
      if (word.starts_with(option) && word.substr(option.size()).starts_with('=')) secret = option.size() + 1;
    }
    if (secret != std::string_view::npos) std::fill(argv[i] + secret, argv[i] + word.size(), '*');
  }
}

bool MayHoldPassword(const std::string& line) {
  // Not by SplitWords: a line with a typing error holds the password too.
  const std::string lower = absl::AsciiStrToLower(line);
  for (const absl::string_view word : absl::StrSplit(lower, absl::ByAnyChar(" \t\n'\"="))) {
    if (word == "auth" || word == "addauth" || word == "--auth" || word == "--zookeeper-auth") return true;
    // After a mistyped command, and options that other tools have.
    if (word == "digest" && lower.find(':', lower.find("digest")) != std::string::npos) return true;
    if (word == "--password" || word == "--secret") return true;
  }
  // `user add NAME PASSWORD` is refused, but easily typed.
  const std::vector<absl::string_view> words = absl::StrSplit(lower, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (words.size() > 3 && !absl::StrContains(lower, " --") && words[0] == "user" &&
      (words[1] == "add" || words[1] == "passwd"))
    return true;
  // A digest's hash in an ACL is enough to guess the password offline.
  for (const char* marker : {"digest-password", "digest:", "password=", "secret=", "jaas.config"}) {
    if (absl::StrContains(lower, marker)) return true;
  }
  return false;
}

}  // namespace synod::cli
