#include "broker/tools/cli/group_config.h"

#include <memory>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/setting_text.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

struct GroupConfigOptions {
  std::string group;
  std::vector<std::string> settings, removed;
};

int PrintGroupConfig(Environment& env, const kafka::Settings& settings) {
  std::vector<std::vector<std::string>> rows = {{"SETTING", "VALUE", "SOURCE"}};
  for (const auto& [name, setting] : settings) {
    const char* const source = setting.is_own ? "this group" : setting.is_default ? "default" : "broker";
    rows.push_back({name, DescribedSettingText(name, setting), source});
    if (env.settings.json)
      env.io.out << JsonText({{"name", name}, {"value", DataJson(setting.value)}, {"source", source}}) << "\n";
  }
  if (!env.settings.json) env.io.out << AlignedTable(rows);
  env.io.out.flush();
  return kExitOk;
}

int ConfigureGroup(Environment& env, const GroupConfigOptions& o) {
  constexpr auto kType = kafka::ConfigResource::kGroup;
  const auto settings = ParseSettings(o.settings);
  if (!settings.ok()) return env.UsageError(std::string(settings.status().message()));
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  const std::string subject = "group " + o.group;
  kafka::SettingChanges changes(settings->begin(), settings->end());
  if (changes.empty() || !o.removed.empty()) {
    const auto known = access.brokers->AskAny([&](auto& to) { return kafka::DescribeSettings(to, kType, o.group); });
    const absl::Status status = known.ok() ? OutcomeStatus(known->outcome, subject) : known.status();
    if (!status.ok()) return env.Fail(status);
    if (o.removed.empty()) return PrintGroupConfig(env, known->settings);
    // The brokers accept the removal of any name.
    for (const std::string& name : o.removed) {
      if (!known->settings.contains(name))
        return env.Refuse(
            absl::StrCat("--remove-config ", name, ": no such config; `synod group config ", o.group, "` lists them"));
      changes.try_emplace(name);
    }
  }
  const auto outcome = access.brokers->SendOnce(
      ControllerOf(*access.brokers), [&](auto& to) { return kafka::AlterSettings(to, kType, o.group, changes); });
  const absl::Status status = outcome.ok() ? OutcomeStatus(*outcome, subject) : outcome.status();
  if (!status.ok()) return FailChange(env, status);
  env.io.out << (env.settings.json ? JsonText({{"group", o.group}, {"altered", true}})
                                   : "Altered " + env.Shown(o.group))
             << std::endl;
  for (const std::string& line : BareNumbersExplained(o.settings)) env.Notice(line);
  return kExitOk;
}

}  // namespace

void AddGroupConfigVerb(CLI::App& group, Environment& env, Run& run) {
  const auto o = std::make_shared<GroupConfigOptions>();
  CLI::App* const verb =
      group.add_subcommand("config", "Print or change the configs of a group, even before it exists");
  verb->add_option("GROUP", o->group, "Group ID")->required();
  verb->add_option("-c,--config", o->settings,
                   "Set a config, NAME=VALUE, such as share.auto.offset.reset=earliest; repeatable")
      ->allow_extra_args(false);
  verb->add_option("--remove-config", o->removed, "Remove a config that was set with --config; repeatable")
      ->allow_extra_args(false);
  verb->callback([o, &env, &run] { run = [o, &env] { return ConfigureGroup(env, *o); }; });
}

}  // namespace synod::cli
