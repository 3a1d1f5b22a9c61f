// What holds for a topic: its own settings over those of the broker, dynamic over static, over Kafka's defaults. Read
// from the image each time, so that a change takes effect everywhere as soon as the image has it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/topic_setting_table.h"
#include "broker/model/options.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::cluster {

using ConfigText = std::map<std::string, std::string>;  // as /config/topics/T and /config/brokers/N have it

// Where a value comes from, with DescribeConfigs' numbers; the smaller one wins.
enum class ConfigSource : int8_t {
  kTopic = 1,
  kBroker = 2,      // /config/brokers/N
  kAllBrokers = 3,  // /config/brokers/<default>
  kFile = 4,
  kDefault = 5,
};

struct ConfigLayer {
  std::string name;  // the topic's name for it at kTopic, else the broker's
  std::string value;
  ConfigSource source = ConfigSource::kDefault;
};

// "retention.ms must be a whole number of at least -1, not 'a week'"; nullopt: good. `value` of a setting that is fixed
// must be its default.
std::optional<std::string> ProblemOfValue(const TopicSetting& setting, absl::string_view name, absl::string_view value);
// Of all that a topic sets itself, or a broker (by its keys): unknown names, bad values, contradictions. nullopt: good.
std::optional<std::string> ProblemOfTopicConfig(const ConfigText& config);
std::optional<std::string> ProblemOfBrokerConfig(const ConfigText& config);

// Those of a topic's or broker's settings that are accepted and change nothing, each with the reason: for the log.
std::vector<std::string> WithoutEffect(const ConfigText& config);

// How many replicas must have a record before acks=all is answered: two of three or more unless somebody says otherwise
// (B6).
int32_t MinInsyncReplicas(const TopicSettings& settings, size_t replicas);

// The part of a server.properties that gives defaults to topics; BrokerOptions::topic_defaults is made of it.
// Understands Kafka's other units too (log.retention.hours, log.retention.minutes, log.roll.hours), of which the finest
// counts.
struct TopicDefaults {
  std::vector<std::pair<std::string, std::string>> values;  // by the topic's names
  std::set<std::string> used;                               // keys of the file that were understood
  std::vector<std::string> problems;                        // with the key, for people; such a key gives no value
};
TopicDefaults ReadTopicDefaults(const ConfigText& server_properties);

// Loop thread only. Both must outlive it.
class TopicConfig {
 public:
  TopicConfig(const BrokerOptions* options, const ClusterImage* image) : options_(options), image_(image) {}

  // Of a topic, which need not exist: then those it would have. A value in the image that is none (written by others)
  // is passed over. Ask again when ImageDelta::topic_configs names the topic, or with ImageDelta::broker_configs.
  TopicSettings Settings(const std::string& topic) const;
  // For this broker's registration, and for its ExpiryHistory.
  ConfigText ExpiryDefaults() const;
  ConfigText FileExpiryDefaults() const;
  // What the other brokers add to this one's settings. It is empty while all agree.
  struct OtherDefaults {
    std::map<BrokerId, ConfigText> running;  // those with other defaults; all of them if `stopped` has any
    std::map<BrokerId, ConfigText> stopped;  // those with other defaults
    bool time_is_disputed = false;
    bool operator==(const OtherDefaults&) const = default;
  };
  OtherDefaults OtherExpiryDefaults() const;
  // Settings for deleting records: the most lenient default among the running brokers of the topic's replicas counts,
  // and among the stopped ones if no other runs (B43).
  TopicSettings LenientSettings(const std::string& topic, const OtherDefaults& others) const;
  // Settings with other settings of its own than the image has.
  TopicSettings SettingsWith(const ConfigText& own) const;

  // Everything that sets `setting`, strongest first; never empty, since the default comes last. `own` is what the topic
  // sets itself; `replicas` how many its partitions have (0: that of a broker, for all topics).
  std::vector<ConfigLayer> Layers(const TopicSetting& setting, const ConfigText& own, size_t replicas) const;

 private:
  std::optional<std::string> FromFile(const TopicSetting& setting) const;

  const BrokerOptions* const options_;
  const ClusterImage* const image_;
};

}  // namespace synod::broker::cluster
