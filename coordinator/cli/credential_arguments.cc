#include "coordinator/cli/credential_arguments.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"

namespace synod::cli {
namespace {

// `user add NAME PASSWORD` and etcdctl's `user add NAME:PASSWORD` are easily typed, though they set no password here.
bool GivesUserAPassword(const std::vector<absl::string_view>& words) {
  const auto verb = std::adjacent_find(words.begin(), words.end(), [](absl::string_view a, absl::string_view b) {
    return a == "user" && (b == "add" || b == "passwd" || b == "create");
  });
  if (verb == words.end()) return false;
  int others = 0;
  for (auto word = verb + 2; word < words.end(); ++word) {
    const absl::string_view name = word->substr(0, word->find('='));
    if (name == "--password-file" || name == "--mechanism" || name == "--iterations") {
      if (name == *word && word + 1 < words.end()) ++word;
    } else if (name != "--json" && (++others > 1 || absl::StrContains(*word, ":"))) {
      return true;
    }
  }
  return false;
}

// `--user NAME:PASSWORD`, as etcdctl and curl take it; `certs --user NAME` holds none.
bool NamesUserWithPassword(const std::vector<absl::string_view>& words) {
  for (size_t i = 0; i < words.size(); ++i) {
    const bool separate = words[i] == "--user" || words[i] == "-u" || words[i] == "--auth-file";
    if (separate && i + 1 < words.size() && absl::StrContains(words[i + 1], ":")) return true;
    const bool attached = absl::StartsWith(words[i], "--user=") || absl::StartsWith(words[i], "-u") ||
                          absl::StartsWith(words[i], "--auth-file=");
    if (attached && absl::StrContains(words[i], ":")) return true;
  }
  return false;
}

}  // namespace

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
    if (word == "--secret" || word == "--pass" || (absl::StartsWith(word, "--") && absl::EndsWith(word, "-password")))
      return true;
  }
  const std::vector<absl::string_view> words = absl::StrSplit(lower, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
  if (GivesUserAPassword(words) || NamesUserWithPassword(words)) return true;
  // A digest's hash in an ACL is enough to guess the password offline.
  for (const char* marker : {"digest-password", "digest:", "password=", "pass=", "secret=", "jaas.config"}) {
    if (absl::StrContains(lower, marker)) return true;
  }
  return false;
}

}  // namespace synod::cli
