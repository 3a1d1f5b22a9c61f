#include "broker/cluster/expiry_report.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace synod::broker::cluster {
namespace {

using Texts = std::map<std::string, std::string>;

constexpr char kPolicyKey[] = "log.cleanup.policy";
constexpr char kOffsetsKey[] = "offsets.retention.minutes";

// A larger value keeps more, and a negative one keeps everything.
struct KeepingLimit {
  const char* topic_key;
  const char* broker_key;
  int64_t TopicSettings::*field;
  bool may_be_unlimited = false;
};
constexpr KeepingLimit kKeepingLimits[] = {
    {"retention.ms", "log.retention.ms", &TopicSettings::retention_ms, true},
    {"retention.bytes", "log.retention.bytes", &TopicSettings::retention_bytes, true},
    {"delete.retention.ms", "log.cleaner.delete.retention.ms", &TopicSettings::delete_retention_ms},
    {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", &TopicSettings::min_compaction_lag_ms},
    {"producer.id.expiration.ms", "producer.id.expiration.ms", &TopicSettings::producer_id_expiration_ms}};

std::optional<int64_t> DefaultNumber(const Texts& defaults, const char* key) {
  const auto found = defaults.find(key);
  int64_t number = 0;
  return found != defaults.end() && absl::SimpleAtoi(found->second, &number) ? std::optional(number) : std::nullopt;
}

}  // namespace

Texts ExpiryDefaults(const TopicSettings& topic, const BrokerOptions& options) {
  Texts defaults;
  for (const KeepingLimit& limit : kKeepingLimits)
    defaults[limit.broker_key] = absl::StrCat(std::max<int64_t>(topic.*limit.field, -1));
  defaults[kPolicyKey] = absl::StrCat(topic.compact ? "compact" : "", topic.compact && topic.delete_old ? "," : "",
                                      topic.delete_old ? "delete" : "");
  defaults[kOffsetsKey] = absl::StrCat(absl::ToInt64Minutes(options.offsets_retention));
  return defaults;
}

void KeepWhatItKeeps(const Texts& defaults, const Texts& own, TopicSettings* settings) {
  for (const KeepingLimit& limit : kKeepingLimits) {
    const std::optional<int64_t> theirs = DefaultNumber(defaults, limit.broker_key);
    int64_t& value = settings->*limit.field;
    if (!theirs.has_value() || own.contains(limit.topic_key) || value < 0) continue;
    value = *theirs < 0 && limit.may_be_unlimited ? -1 : std::max(value, *theirs);
  }
  const auto policy = defaults.find(kPolicyKey);
  if (policy == defaults.end() || own.contains("cleanup.policy")) return;
  // The policy itself stays, because it also decides which records and requests are valid.
  if (settings->delete_old && !absl::StrContains(policy->second, "delete"))
    settings->retention_ms = settings->retention_bytes = -1;
  if (settings->compact && !absl::StrContains(policy->second, "compact")) settings->min_compaction_lag_ms = INT64_MAX;
}

bool TimeIsDisputed(const ClusterImage& image) {
  return std::ranges::any_of(image.brokers(), [](const auto& broker) { return broker.second.expiry.disputed; });
}

int64_t OffsetsExpiredUpTo(const ClusterImage& image, const BrokerOptions& options, int64_t now_ms) {
  if (TimeIsDisputed(image)) return INT64_MIN;
  absl::Duration longest = options.offsets_retention;
  for (const auto& [id, broker] : image.brokers()) {
    const int64_t minutes = DefaultNumber(broker.expiry.defaults, kOffsetsKey).value_or(0);
    if (id != options.id) longest = std::max(longest, absl::Minutes(std::min<int64_t>(minutes, INT32_MAX)));
  }
  const int64_t expired_ms = now_ms - absl::ToInt64Milliseconds(longest);
  int64_t behind_minutes = 0;
  for (const auto& [id, known] : image.known_brokers()) {
    if (known.expiry.behind_until_ms > expired_ms)
      behind_minutes = std::max(behind_minutes, known.expiry.behind_minutes);
  }
  return expired_ms - absl::ToInt64Milliseconds(absl::Minutes(behind_minutes));
}

std::string DescribeClockError(int64_t minutes) {
  return absl::FormatDuration(absl::Minutes(std::abs(minutes))) + (minutes > 0 ? " ahead of" : " behind");
}

std::vector<std::string> WrongClockWarnings(const std::map<int32_t, ExpiryReport>& reports) {
  std::map<std::string, std::string> by_server;
  for (const auto& [id, report] : reports) {
    for (const auto& [whose, minutes] : report.clocks) {
      const bool own = whose == kOwnClock;
      const std::string server = own ? absl::StrCat("broker ", id) : "coordinator " + whose;
      if (report.disputed) {
        // It sorts first.
        by_server.emplace(
            "", absl::StrCat("Nothing expires, because the clocks disagree and no majority decides: that of ", server,
                             " is ", DescribeClockError(minutes), " the latest one that broker ", id, " sees."));
        continue;
      }
      by_server.emplace(server,
                        absl::StrCat("The clock of ", server, " is ", DescribeClockError(minutes),
                                     own ? " the cluster's time" : absl::StrCat(" the time of broker ", id), "."));
    }
  }
  std::vector<std::string> warnings;
  warnings.reserve(by_server.size());
  for (const auto& [server, warning] : by_server) warnings.push_back(warning);
  return warnings;
}

std::vector<std::string> OddSettingWarnings(const std::map<int32_t, ExpiryReport>& reports) {
  std::map<std::string, std::map<std::string, std::vector<int32_t>>> brokers;  // by key and value
  for (const auto& [id, report] : reports) {
    for (const auto& [key, value] : report.defaults) brokers[key][value].push_back(id);
  }
  std::vector<std::string> warnings;
  for (const auto& [key, by_value] : brokers) {
    const auto usual = std::ranges::max_element(by_value, {}, [](const auto& entry) { return entry.second.size(); });
    for (const auto& [value, ids] : by_value) {
      if (value == usual->first) continue;
      warnings.push_back(absl::StrCat(ids.size() == 1 ? "Broker " : "Brokers ", absl::StrJoin(ids, ", "),
                                      ids.size() == 1 ? " has " : " have ", key, "=", value, ", but broker ",
                                      usual->second.front(), " has ", usual->first, "."));
    }
  }
  return warnings;
}

}  // namespace synod::broker::cluster
