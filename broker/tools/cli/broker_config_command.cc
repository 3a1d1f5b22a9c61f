// broker config.
#include <memory>
#include <optional>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/cluster/topic_config.h"
#include "broker/cluster/tuning_keys.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/setting_text.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

using kafka::ConfigResource;

struct BrokerConfigOptions {
  std::optional<int32_t> id;  // nullopt: the defaults of all brokers
  std::vector<std::string> settings, removed;
  std::string log_level;
  bool all = false;

  std::string Name() const { return id.has_value() ? absl::StrCat(*id) : ""; }
  std::string Subject() const { return id.has_value() ? "broker " + Name() : "all brokers"; }
};

absl::StatusOr<kafka::Settings> SettingsOfBroker(BrokerConnections& brokers, int32_t asked, const std::string& name) {
  const auto describe = [&](auto& to) { return kafka::DescribeSettings(to, ConfigResource::kBroker, name); };
  SYNOD_ASSIGN_OR_RETURN(kafka::DescribedSettings found, brokers.Ask(asked, describe));
  SYNOD_RETURN_IF_ERROR(OutcomeStatus(found.outcome, absl::StrCat("broker ", asked)));
  return std::move(found.settings);
}

int PrintBrokerConfig(Environment& env, const BrokerConfigOptions& o, const kafka::Settings& settings) {
  std::vector<std::vector<std::string>> rows = {{"SETTING", "VALUE", "SOURCE", "CHANGEABLE"}};
  for (const auto& [name, setting] : settings) {
    if (setting.is_default && !o.all) continue;
    const char* const source = setting.is_shared    ? "all brokers"
                               : setting.is_own     ? "this broker"
                               : setting.is_default ? "default"
                                                    : "file";
    rows.push_back({name, DescribedSettingText(name, setting), source,
                    setting.read_only || broker::cluster::TuningKeyType(name).has_value() ? "no" : "yes"});
    if (!env.settings.json) continue;
    JsonValue json = {
        {"name", name}, {"value", DataJson(setting.value)}, {"source", source}, {"read_only", setting.read_only}};
    if (!setting.no_effect.empty()) json["no_effect"] = setting.no_effect;
    env.io.out << JsonText(json) << "\n";
  }
  if (!env.settings.json && rows.size() > 1) env.io.out << AlignedTable(rows);
  env.io.out.flush();
  if (rows.size() == 1) env.Notice("no config is set for all brokers; `synod broker config ID` prints those of one");
  return kExitOk;
}

// The brokers accept the removal of any name.
absl::Status CheckRemovedNames(BrokerConnections& brokers, int32_t asked, const std::vector<std::string>& names) {
  if (names.empty()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const kafka::Settings known, SettingsOfBroker(brokers, asked, absl::StrCat(asked)));
  for (const std::string& name : names) {
    if (known.contains(name) && known.at(name).read_only && !broker::cluster::TuningKeyType(name).has_value())
      return absl::FailedPreconditionError(name + " cannot change while a broker runs; edit server.properties");
    if (known.contains(name) || broker::cluster::IsThrottleRate(name)) continue;
    return absl::FailedPreconditionError(absl::StrCat("--remove-config ", name, ": no such config is set; ",
                                                      "`synod broker config ", asked, "` lists them"));
  }
  return absl::OkStatus();
}

int ConfigureBroker(Environment& env, const BrokerConfigOptions& o) {
  const auto settings = ParseSettings(o.settings);
  if (!settings.ok()) return env.UsageError(std::string(settings.status().message()));
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  BrokerConnections& brokers = *access.brokers;
  const auto& online = brokers.metadata().brokers;
  const int32_t asked = o.id.value_or(online.empty() ? -1 : online.begin()->first);
  if (!online.contains(asked))
    return env.Refuse(absl::StrCat("broker ", asked, " is not running; `synod broker list` lists the brokers"));
  kafka::SettingChanges changes(settings->begin(), settings->end());
  for (const std::string& name : o.removed) changes.try_emplace(name);
  if (!o.log_level.empty()) changes = {{"root", absl::AsciiStrToUpper(o.log_level)}};
  if (changes.empty()) {
    const auto found = SettingsOfBroker(brokers, asked, o.Name());
    return found.ok() ? PrintBrokerConfig(env, o, *found) : env.Fail(found.status());
  }
  if (const absl::Status known = CheckRemovedNames(brokers, asked, o.removed); !known.ok()) return env.Fail(known);
  const ConfigResource type = o.log_level.empty() ? ConfigResource::kBroker : ConfigResource::kLogger;
  const auto outcome = brokers.SendOnce([asked] { return asked; },
                                        [&](auto& to) { return kafka::AlterSettings(to, type, o.Name(), changes); });
  const absl::Status status = outcome.ok() ? OutcomeStatus(*outcome, o.Subject()) : outcome.status();
  if (!status.ok()) return FailChange(env, status);
  env.io.out << (env.settings.json ? JsonText({{"broker", NumberOrNull(o.id)}, {"altered", true}})
                                   : "Altered " + o.Subject())
             << std::endl;
  for (const std::string& line : BareNumbersExplained(o.settings)) env.Notice(line);
  for (const std::string& line : broker::cluster::WithoutEffect(*settings)) env.Notice(line);
  return kExitOk;
}

}  // namespace

void AddConfigVerb(CLI::App& broker, Environment& env, Run& run) {
  const auto o = std::make_shared<BrokerConfigOptions>();
  CLI::App* const verb = broker.add_subcommand("config", "Print or change the configs of running brokers");
  CLI::Option* const id = verb->add_option("ID", o->id, "Id of the broker (default: the configs set for all brokers)")
                              ->check(CLI::Range(0, INT32_MAX));
  verb->add_option("-c,--config", o->settings,
                   "Set a config, NAME=VALUE, with a unit such as 7d or 10G where one fits; repeatable")
      ->allow_extra_args(false);
  verb->add_option("--remove-config", o->removed, "Remove a config that was set with --config; repeatable")
      ->allow_extra_args(false);
  verb->add_option("--log-level", o->log_level, "Set the log level until the broker stops, such as debug or info")
      ->needs(id)
      ->excludes("--config", "--remove-config");
  verb->add_flag("--all", o->all, "Also print the configs that have their default value")
      ->needs(id)
      ->excludes("--config", "--remove-config", "--log-level");
  verb->footer(
      "A config of one broker overrides that of all brokers, which overrides server.properties.\n"
      "Examples:\n"
      "  synod broker config 1 --all\n"
      "  synod broker config --config log.retention.ms=3d\n"
      "  synod broker config 2 --log-level debug");
  verb->callback([o, &env, &run] { run = [o, &env] { return ConfigureBroker(env, *o); }; });
}

}  // namespace synod::cli
