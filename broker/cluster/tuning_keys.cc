#include "broker/cluster/tuning_keys.h"

#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace synod::broker::cluster {
namespace {

constexpr std::pair<std::string_view, ConfigType> kTuningKeys[] = {
    {"background.threads", ConfigType::kInt},
    {"log.cleaner.backoff.ms", ConfigType::kLong},
    {"log.cleaner.dedupe.buffer.size", ConfigType::kLong},
    {"log.cleaner.io.buffer.load.factor", ConfigType::kDouble},
    {"log.cleaner.io.buffer.size", ConfigType::kInt},
    {"log.cleaner.io.max.bytes.per.second", ConfigType::kDouble},
    {"log.cleaner.threads", ConfigType::kInt},
    {"num.io.threads", ConfigType::kInt},
    {"num.network.threads", ConfigType::kInt},
    {"num.recovery.threads.per.data.dir", ConfigType::kInt},
    {"num.replica.fetchers", ConfigType::kInt},
};

}  // namespace

std::optional<ConfigType> TuningKeyType(std::string_view key) {
  for (const auto& [name, type] : kTuningKeys) {
    if (name == key) return type;
  }
  return std::nullopt;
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
