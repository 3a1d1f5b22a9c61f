#include "coordinator/raft/roster/roster.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"

namespace synod::roster {
namespace {

// Bounded, because the text comes from a client and the message is logged.
absl::Status InvalidText(std::string_view text, absl::string_view why) {
  constexpr size_t kShown = 300;
  const std::string reason(why.substr(0, kShown));
  return absl::InvalidArgumentError(absl::StrCat("\"", Printable(text.substr(0, kShown)), "\": ", Printable(reason)));
}

std::pair<std::string, std::string> SplitKey(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(text, absl::MaxSplits('=', 1));
  return {std::string(absl::StripAsciiWhitespace(parts.first)), std::string(absl::StripAsciiWhitespace(parts.second))};
}

}  // namespace

absl::StatusOr<uint32_t> ParseServerNumber(std::string_view text) {
  uint32_t number = 0;
  if (absl::SimpleAtoi(Sv(text), &number) && number <= kMaxServerNumber) return number;
  return InvalidText(text, absl::StrCat("a server ID must be a number in the range 0..", kMaxServerNumber));
}

absl::StatusOr<std::pair<uint32_t, ServerLine>> ParseEntry(std::string_view text) {
  constexpr std::string_view kPrefix = "server.";
  const auto [key, value] = SplitKey(Sv(text));
  if (key.starts_with("group") || key.starts_with("weight"))
    return InvalidText(text, "groups and weights are not supported; every voter has one vote");
  if (!key.starts_with(kPrefix) || value.empty())
    return InvalidText(text, "must be server.N=host:peerPort:electionPort[:role];[clientHost:]clientPort");
  SYNOD_ASSIGN_OR_RETURN(const uint32_t number, ParseServerNumber(key.substr(kPrefix.size())));
  absl::StatusOr<ServerLine> line = ParseServerLine(value);
  if (!line.ok()) return InvalidText(text, line.status().message());
  return std::pair(number, *std::move(line));
}

absl::StatusOr<Roster> ParseRoster(std::string_view text) {
  Roster roster;
  for (const absl::string_view part : absl::StrSplit(Sv(text), '\n', absl::SkipWhitespace())) {
    const std::string row(absl::StripAsciiWhitespace(part));
    if (row[0] == '#' || row[0] == '!' || SplitKey(row).first == "version") continue;
    SYNOD_ASSIGN_OR_RETURN(auto entry, ParseEntry(row));
    if (!roster.insert(std::move(entry)).second) return InvalidText(row, "another line has the same server ID");
  }
  return roster;
}

std::string FormatRoster(const Roster& roster) {
  return absl::StrJoin(roster, "\n",
                       [](std::string* out, const auto& entry) { *out += MembershipLine(entry.first, entry.second); });
}

int64_t ConfigVersion(std::string_view config_text) {
  int64_t version = 0;
  for (absl::string_view row : absl::StrSplit(Sv(config_text), '\n')) {
    if (absl::ConsumePrefix(&row, "version=") && absl::SimpleHexAtoi(row, &version)) return version;
  }
  return 0;
}

size_t CountVoters(const Roster& roster) {
  return std::count_if(roster.begin(), roster.end(), [](const auto& entry) { return !entry.second.observer; });
}

}  // namespace synod::roster
