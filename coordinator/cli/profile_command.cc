// profile create|set|list|show|use|delete.
#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/profile_store.h"

namespace synod::cli {
namespace {

struct ProfileArguments {
  std::string name;
  bool system = false, replace = false, none = false, names = false;
};

// One invocation. InvalidArgument is a usage error.
class ProfileCommand {
 public:
  ProfileCommand(Environment& env, const ProfileArguments& arguments)
      : env_(env), arguments_(arguments), store_(env.profile_directories) {}

  absl::Status Create() {
    SYNOD_ASSIGN_OR_RETURN(Profile profile, store_.Locate(arguments_.name, arguments_.system));
    SYNOD_ASSIGN_OR_RETURN(profile.options, OptionsToStore(env_.settings, env_.global_flags));
    bool replaces = false;
    bool first = true;
    for (const Profile& other : store_.List()) {
      if (profile.system && !other.system) continue;
      first = false;
      if (other.name != profile.name || replaces) continue;
      replaces = other.system == profile.system;
      if (replaces && arguments_.replace) continue;
      return absl::AlreadyExistsError(absl::StrCat("the profile ", profile.name, " exists in ", other.path, "; add ",
                                                   replaces ? "" : "--system ",
                                                   "--replace, or change it with `synod profile set`"));
    }
    SYNOD_RETURN_IF_ERROR(store_.Save(profile));
    if (first) SYNOD_RETURN_IF_ERROR(store_.Select(profile.name, profile.system));
    return Report(profile, replaces ? "Replaced" : "Created");
  }

  absl::Status Set() {
    SYNOD_ASSIGN_OR_RETURN(Profile profile, store_.Find(arguments_.name));
    SYNOD_RETURN_IF_ERROR(store_.Load(&profile));
    SYNOD_ASSIGN_OR_RETURN(const ProfileOptions changed, OptionsToStore(env_.settings, env_.global_flags));
    if (changed.empty() && !env_.global_flags.contains("brokers"))
      return absl::InvalidArgumentError("give the options to change, such as --servers");
    profile.options = OptionsNotGiven(profile.options, env_.global_flags);
    profile.options.insert(profile.options.end(), changed.begin(), changed.end());
    SYNOD_RETURN_IF_ERROR(store_.Save(profile));
    return Report(profile, "Changed");
  }

  absl::Status List() {
    std::vector<std::vector<std::string>> rows = {{"NAME", "SELECTED", "SERVERS", "BROKERS", "FILE"}};
    std::vector<std::string> problems;
    if (const auto selected = store_.Selected(); !selected.ok()) problems.emplace_back(selected.status().message());
    for (Profile& profile : store_.List()) {
      const absl::Status loaded = store_.Load(&profile);
      if (!loaded.ok()) problems.emplace_back(loaded.message());
      if (env_.settings.json) {
        JsonValue json = JsonOf(profile);
        if (!loaded.ok()) json["problem"] = problems.back();
        env_.io.out << JsonText(json) << "\n";
      } else if (arguments_.names) {
        env_.io.out << profile.name << "\n";
      }
      rows.push_back({profile.name, IsSelected(profile) ? "yes" : "", ValueIn(profile, "servers"),
                      ValueIn(profile, "brokers"), profile.path});
    }
    if (env_.settings.json || arguments_.names) return absl::OkStatus();
    env_.io.out << (rows.size() > 1 ? AlignedTable(rows) : "There are no profiles; see `synod profile --help`.\n");
    for (const std::string& problem : problems) env_.Notice(problem);
    NoteIfSelectionIsUnused();
    return absl::OkStatus();
  }

  absl::Status Show() {
    const std::string& name = arguments_.name.empty() ? env_.settings.profile : arguments_.name;
    std::optional<Profile> profile;
    if (name.empty() && env_.profile.name.empty()) {
      SYNOD_ASSIGN_OR_RETURN(profile, store_.Selected());
    } else {
      SYNOD_ASSIGN_OR_RETURN(profile, store_.Find(name.empty() ? env_.profile.name : name));
    }
    if (!profile.has_value())
      return absl::NotFoundError("no profile is selected; name one of those that `synod profile list` lists");
    SYNOD_RETURN_IF_ERROR(store_.Load(&*profile));
    if (env_.settings.json) {
      env_.io.out << JsonText(JsonOf(*profile)) << "\n";
      return absl::OkStatus();
    }
    SYNOD_ASSIGN_OR_RETURN(const std::string text, ProfileText(profile->options));
    env_.io.out << env_.Shown(absl::StrCat("# The profile ", profile->name, ", from ", profile->path, "\n", text),
                              "\n");
    if (name.empty()) NoteIfSelectionIsUnused();
    return absl::OkStatus();
  }

  absl::Status Use() {
    if (arguments_.name.empty() && !arguments_.none) return absl::InvalidArgumentError("give a profile, or --none");
    if (!arguments_.none) {
      SYNOD_ASSIGN_OR_RETURN(Profile profile,
                             arguments_.system ? store_.Locate(arguments_.name, true) : store_.Find(arguments_.name));
      SYNOD_RETURN_IF_ERROR(store_.Load(&profile));
    }
    SYNOD_RETURN_IF_ERROR(store_.Select(arguments_.name, arguments_.system));
    return PrintOutcome("", JsonValue::object());
  }

  absl::Status Delete() {
    SYNOD_ASSIGN_OR_RETURN(const Profile profile, store_.Find(arguments_.name));
    SYNOD_RETURN_IF_ERROR(store_.Delete(profile));
    return Report(profile, "Deleted");
  }

 private:
  static std::string ValueIn(const Profile& profile, const std::string& key) {
    const auto option = std::ranges::find(profile.options, key, &ProfileOptions::value_type::first);
    return option == profile.options.end() ? "" : option->second;
  }

  std::optional<Profile> SelectedIfKnown() const { return store_.Selected().value_or(std::nullopt); }

  bool IsSelected(const Profile& profile) const {
    const std::optional<Profile> selected = SelectedIfKnown();
    return selected.has_value() && selected->path == profile.path;
  }

  JsonValue JsonOf(const Profile& profile) const {
    JsonValue options = JsonValue::object();
    for (const auto& [key, value] : profile.options) {
      if (key == "auth-file") {
        options[key].push_back(value);
      } else {
        options[key] = value;
      }
    }
    return {{"name", profile.name},
            {"file", profile.path},
            {"system", profile.system},
            {"selected", IsSelected(profile)},
            {"options", options}};
  }

  absl::Status Report(const Profile& profile, const char* action) {
    return PrintOutcome(absl::StrCat(action, " the profile ", profile.name, " in ", profile.path, ". "),
                        {{"name", profile.name}, {"file", profile.path}});
  }

  // Ends with what later commands will use.
  absl::Status PrintOutcome(const std::string& sentence, JsonValue json) {
    const std::optional<Profile> selected = SelectedIfKnown();
    json["selected_profile"] = selected.has_value() ? JsonValue(selected->name) : JsonValue();
    const std::string text = sentence + (selected.has_value() ? "The profile " + selected->name + " is selected."
                                                              : "No profile is selected.");
    env_.io.out << (env_.settings.json ? JsonText(json) : env_.Shown(text)) << "\n";
    NoteIfSelectionIsUnused();
    return absl::OkStatus();
  }

  void NoteIfSelectionIsUnused() {
    if (!SelectedIfKnown().has_value()) return;
    const std::set<std::string> variables = OptionsInEnvironment();
    if (env_.shell) {
      env_.Notice("this shell keeps the connection that it started with");
    } else if (!env_.settings.profile.empty() && !env_.global_flags.contains("profile")) {
      env_.Notice("SYNOD_PROFILE is set, so commands use the profile " + env_.settings.profile);
    } else if (variables.contains("servers") || variables.contains("brokers")) {
      env_.Notice("SYNOD_SERVERS or SYNOD_BROKERS is set, so commands ignore the selected profile");
    }
  }

  Environment& env_;
  const ProfileArguments& arguments_;
  const ProfileStore store_;
};

}  // namespace

void AddProfile(CLI::App& app, Environment& env, Run& run) {
  CLI::App* group = app.add_subcommand("profile", "Keep connection options under a name");
  group->require_subcommand(1);
  group->footer(
      "A profile holds --servers, --brokers, --broker-listener, --command-config, --auth-file, the TLS options and\n"
      "the timeouts. It holds the paths of secrets, never a secret.\n"
      "Commands use the profile of --profile or SYNOD_PROFILE, or else the selected one. The selected one is ignored\n"
      "when an option or a variable names servers or brokers.\n"
      "Examples:\n"
      "  synod profile create prod --servers zk1:2181,zk2:2181 --cacert ca.pem --cert admin.pem\n"
      "  synod profile set prod --servers zk1:2181,zk2:2181,zk3:2181\n"
      "  synod profile use prod\n"
      "  synod --profile staging topic list");
  auto o = std::make_shared<ProfileArguments>();
  const auto add = [&](const char* name, const char* help, absl::Status (ProfileCommand::*action)()) {
    return group->add_subcommand(name, help)->callback([o, action, &env, &run] {
      run = [o, action, &env]() -> int {
        const absl::Status status = (ProfileCommand(env, *o).*action)();
        env.io.out.flush();
        if (status.ok()) return kExitOk;
        const std::string message(status.message());
        return absl::IsInvalidArgument(status) ? env.UsageError(message) : env.Refuse(message);
      };
    });
  };
  const auto add_name = [&o](CLI::App* verb, const char* help = "Name of the profile") {
    return verb->add_option("PROFILE", o->name, help);
  };
  CLI::App* create = add("create", "Store this command line's connection options; the first profile is selected",
                         &ProfileCommand::Create);
  add_name(create)->required();
  create->add_flag("--system", o->system, "Store it for all users of this host, in /etc/synod/profiles");
  create->add_flag("--replace", o->replace, "Replace a profile of this name");
  add_name(add("set", "Change the given connection options, and keep the others", &ProfileCommand::Set))->required();
  add("list", "List your profiles and the host's", &ProfileCommand::List)
      ->add_flag("--names", o->names, "Print only the names");
  add_name(add("show", "Print the options of a profile", &ProfileCommand::Show),
           "Name of the profile (default: the one that commands use)");
  CLI::App* use = add("use", "Select the profile that commands use by default", &ProfileCommand::Use);
  use->add_flag("--none", o->none, "Select no profile")->excludes(add_name(use));
  use->add_flag("--system", o->system, "Select it for all users of this host who have selected none");
  add_name(add("delete", "Delete a profile, but not the files that it names", &ProfileCommand::Delete))->required();
}

}  // namespace synod::cli
