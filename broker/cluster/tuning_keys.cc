#include "broker/cluster/tuning_keys.h"

#include <cstdint>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace synod::broker::cluster {
namespace {

struct TuningKey {
  std::string_view name;
  ConfigType type;
  const char* reason;
};

constexpr char kOnlyFromFile[] = "brokers read it only from server.properties";
constexpr char kFixedCleaner[] = "the log cleaner's threads, memory and rate are not configurable";

constexpr TuningKey kTuningKeys[] = {
    {"background.threads", ConfigType::kInt, "brokers have no pool of background threads"},
    {"log.cleaner.backoff.ms", ConfigType::kLong, kOnlyFromFile},
    {"log.cleaner.dedupe.buffer.size", ConfigType::kLong, kFixedCleaner},
    {"log.cleaner.io.buffer.load.factor", ConfigType::kDouble, kFixedCleaner},
    {"log.cleaner.io.buffer.size", ConfigType::kInt, kFixedCleaner},
    {"log.cleaner.io.max.bytes.per.second", ConfigType::kDouble, kFixedCleaner},
    {"log.cleaner.threads", ConfigType::kInt, kFixedCleaner},
    {"num.io.threads", ConfigType::kInt, kOnlyFromFile},
    {"num.network.threads", ConfigType::kInt, kOnlyFromFile},
    {"num.recovery.threads.per.data.dir", ConfigType::kInt, "logs are recovered one at a time"},
    {"num.replica.fetchers", ConfigType::kInt, kOnlyFromFile},
};

}  // namespace

std::optional<ConfigType> TuningKeyType(std::string_view key) {
  for (const auto& [name, type, reason] : kTuningKeys) {
    if (name == key) return type;
  }
  return std::nullopt;
}

std::string WhyWithoutEffect(const std::string& key) {
  for (const TuningKey& row : kTuningKeys) {
    if (row.name == key) return row.reason;
  }
  const TopicSetting* setting = FindTopicSetting(key);
  if (setting == nullptr) setting = FindTopicSettingOfBroker(key);
  return setting != nullptr && setting->effect == SettingEffect::kNone ? std::string(setting->reason) : "";
}

std::optional<std::string> ProblemOfTuningValue(const std::string& key, const std::string& value) {
  const std::optional<ConfigType> type = TuningKeyType(key);
  if (type == ConfigType::kDouble) {
    if (double number = 0; absl::SimpleAtod(value, &number) && number >= 0) return std::nullopt;
    return absl::StrCat(key, " must be a number of at least 0, got '", value, "'");
  }
  const int64_t max = type == ConfigType::kInt ? INT32_MAX : INT64_MAX;
  if (int64_t number = 0; absl::SimpleAtoi(value, &number) && number >= 0 && number <= max) return std::nullopt;
  return absl::StrCat(key, " must be a whole number from 0 to ", max, ", got '", value, "'");
}

}  // namespace synod::broker::cluster
