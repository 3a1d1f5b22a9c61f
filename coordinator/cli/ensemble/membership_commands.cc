// ensemble add|remove|promote|demote|replace|set-address.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/ensemble/membership_change.h"
#include "coordinator/cli/ensemble/membership_edit.h"
#include "coordinator/cli/operation_text.h"

namespace synod::cli {
namespace {

struct MembershipWords {
  std::vector<std::string> words;
  bool observer = false;
  bool no_wait = false;
  std::string wait = "10m";
};

// Fills in the edit and the subjects. An error is a usage error.
using MembershipParser = absl::Status (*)(const MembershipWords&, MembershipChange*);

absl::Status ForEachServerId(const MembershipWords& given, absl::Status (*edit)(uint32_t, roster::Roster*),
                             MembershipChange* change) {
  for (const std::string& word : given.words) {
    SYNOD_ASSIGN_OR_RETURN(const uint32_t id, roster::ParseServerNumber(word));
    change->subjects.push_back(id);
  }
  change->edit = [ids = change->subjects, edit](roster::Roster* roster) -> absl::Status {
    for (const uint32_t id : ids) SYNOD_RETURN_IF_ERROR(edit(id, roster));
    return absl::OkStatus();
  };
  return absl::OkStatus();
}

absl::Status ForEachServerLine(const MembershipWords& given,
                               absl::Status (*edit)(const ServerArgument&, roster::Roster*), MembershipChange* change) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<ServerArgument> servers, ParseServerArguments(given.words));
  for (ServerArgument& server : servers) {
    if (given.observer && server.has_role && !server.line.observer)
      return absl::InvalidArgumentError("--observer contradicts the role `participant` in the address");
    server.line.observer = server.line.observer || given.observer;
    change->subjects.push_back(server.id);
  }
  change->edit = [servers, edit](roster::Roster* roster) -> absl::Status {
    for (const ServerArgument& server : servers) SYNOD_RETURN_IF_ERROR(edit(server, roster));
    return absl::OkStatus();
  };
  return absl::OkStatus();
}

absl::Status ParseAddVerb(const MembershipWords& given, MembershipChange* change) {
  return ForEachServerLine(given, AddServer, change);
}

absl::Status ParseSetAddressVerb(const MembershipWords& given, MembershipChange* change) {
  return ForEachServerLine(given, SetServerAddress, change);
}

absl::Status ParseRemoveVerb(const MembershipWords& given, MembershipChange* change) {
  const auto remove = [](uint32_t id, roster::Roster* roster) {
    roster->erase(id);
    return absl::OkStatus();
  };
  return ForEachServerId(given, remove, change);
}

template <bool kObserver>
absl::Status ParseRoleVerb(const MembershipWords& given, MembershipChange* change) {
  change->undo_verb = kObserver ? "promote" : "demote";
  const auto set = [](uint32_t id, roster::Roster* roster) { return SetServerRole(id, kObserver, roster); };
  return ForEachServerId(given, set, change);
}

absl::Status ParseReplaceVerb(const MembershipWords& given, MembershipChange* change) {
  SYNOD_ASSIGN_OR_RETURN(const uint32_t old_id, roster::ParseServerNumber(given.words[0]));
  SYNOD_ASSIGN_OR_RETURN(const auto servers, ParseServerArguments({given.words.begin() + 1, given.words.end()}));
  if (servers.size() != 1) return absl::InvalidArgumentError("replace takes OLD_ID NEW_ID ADDRESS");
  change->subjects = {old_id, servers[0].id};
  change->edit = [old_id, server = servers[0]](roster::Roster* roster) {
    return ReplaceServer(old_id, server, roster);
  };
  return absl::OkStatus();
}

struct MembershipVerb {
  const char* name;
  const char* help;
  const char* operand;
  const char* operand_help;
  MembershipParser parse;
  bool waits_for_roles;
  const char* example;
};

constexpr char kServerOperandHelp[] =
    "ID ADDRESS for each coordinator, where ADDRESS is host:peerPort[:electionPort[:role]][;[clientHost:]clientPort]";

constexpr MembershipVerb kMembershipVerbs[] = {
    {"add", "Add coordinators; each votes once it has caught up", "SERVER", kServerOperandHelp, ParseAddVerb, true,
     "add 4 'host4:2888:3888;2181' 5 'host5:2888:3888;2181'"},
    {"remove", "Remove coordinators; they keep running, but serve no clients", "ID", "Server IDs", ParseRemoveVerb,
     false, "remove 4 5"},
    {"promote", "Make observers voters", "ID", "Server IDs", ParseRoleVerb<false>, true, "promote 4"},
    {"demote", "Make voters observers", "ID", "Server IDs", ParseRoleVerb<true>, false, "demote 4"},
    {"replace", "Swap a coordinator for a new one with another ID, in one change", "SERVER",
     "OLD_ID NEW_ID ADDRESS; the new coordinator takes the role of the old one", ParseReplaceVerb, true,
     "replace 3 4 'host4:2888:3888;2181'"},
    {"set-address", "Change the addresses that coordinators and clients are given for a member", "SERVER",
     kServerOperandHelp, ParseSetAddressVerb, false, "set-address 3 'newhost:2888:3888;2181'"},
};

int RunMembershipVerb(Environment& env, const MembershipVerb& verb, const MembershipWords& given) {
  const std::optional<absl::Duration> patience = ParseTime(given.wait);
  if (!patience) return env.UsageError("--wait: " + NotATime(given.wait));
  MembershipChange change;
  change.patience = *patience;
  change.wait_for_roles = verb.waits_for_roles && !given.no_wait;
  const absl::Status parsed = verb.parse(given, &change);
  return parsed.ok() ? ChangeMembership(env, change) : env.UsageError(std::string(parsed.message()));
}

}  // namespace

void AddMembershipVerbs(CLI::App& ensemble, Environment& env, Run& run) {
  for (const MembershipVerb& verb : kMembershipVerbs) {
    auto given = std::make_shared<MembershipWords>();
    CLI::App* command = ensemble.add_subcommand(verb.name, verb.help);
    command->add_option(verb.operand, given->words, verb.operand_help)->required();
    if (verb.parse == ParseAddVerb) command->add_flag("--observer", given->observer, "Add them without a vote");
    if (verb.waits_for_roles)
      command->add_flag("--no-wait", given->no_wait,
                        "Return once the change is committed, even if a coordinator is pending");
    command->add_option("--wait", given->wait, "How long to wait without progress (default 10m)")->type_name("TIME");
    command->footer(std::string("Needs reconfigEnabled=true and an administrator. It is safe to run it again.\n\n"
                                "Example:\n  synod --auth-file DATA_DIR/synod-admin.token ensemble ") +
                    verb.example);
    command->callback(
        [&verb, given, &env, &run] { run = [&verb, given, &env] { return RunMembershipVerb(env, verb, *given); }; });
  }
}

}  // namespace synod::cli
