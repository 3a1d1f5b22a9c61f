#include "broker/server/config_keys.h"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/server/ineffective_keys.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr int64_t kInt32Max = std::numeric_limits<int32_t>::max();
constexpr int64_t kInt64Max = std::numeric_limits<int64_t>::max();
constexpr int64_t kDaysMax = 36500;
// A frame is read whole into memory, and a batch is addressed by int32.
constexpr int64_t kRequestMax = 1 << 30;

template <typename T>
Setter Num(T* out, int64_t low, int64_t high) {
  return [=](const Property& property) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(int64_t value, Number(property, low, high));
    *out = static_cast<T>(value);
    return absl::OkStatus();
  };
}

Setter Time(absl::Duration* out, absl::Duration unit, int64_t low, int64_t high) {
  return [=](const Property& property) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(int64_t value, Number(property, low, high));
    *out = value * unit;
    return absl::OkStatus();
  };
}
Setter Millis(absl::Duration* out, int64_t low, int64_t high = kInt32Max) {
  return Time(out, absl::Milliseconds(1), low, high);
}

// Kafka's "never" is any negative number.
Setter IdleLimit(absl::Duration* out) {
  return [=](const Property& property) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(int64_t value, Number(property, -1, kInt64Max / 1000000));
    *out = value < 0 ? absl::InfiniteDuration() : absl::Milliseconds(value);
    return absl::OkStatus();
  };
}

Setter Flag(bool* out) {
  return [=](const Property& property) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(*out, TrueOrFalse(property));
    return absl::OkStatus();
  };
}

Setter Text(std::string* out) {
  return [=](const Property& property) -> absl::Status {
    *out = property.value;
    return absl::OkStatus();
  };
}

Setter Level(std::string* out) {
  return [=](const Property& property) -> absl::Status {
    for (const char* level : {"trace", "debug", "info", "warn", "error"}) {
      if (property.value != level) continue;
      *out = level;
      return absl::OkStatus();
    }
    return Refuse(property, "must be trace, debug, info, warn or error");
  };
}

void AddTopics(BrokerOptions* o, std::map<std::string, Setter>* setters) {
  setters->merge(std::map<std::string, Setter>{
      {"num.partitions", Num(&o->num_partitions, 1, kInt32Max)},
      {"default.replication.factor", Num(&o->default_replication_factor, 1, std::numeric_limits<int16_t>::max())},
      {"min.insync.replicas", Num(&o->min_insync_replicas, 1, kInt32Max)},
      {"max.broker.partitions", Num(&o->max_broker_partitions, 1, kInt32Max)},
      {"auto.create.topics.enable", Flag(&o->auto_create_topics)},
      {"delete.topic.enable", Flag(&o->delete_topics)},
      {"unclean.leader.election.enable", Flag(&o->unclean_leader_election)},
      {"auto.leader.rebalance.enable", Flag(&o->auto_leader_rebalance)},
      {"leader.imbalance.check.interval.seconds",
       Time(&o->leader_rebalance_interval, absl::Seconds(1), 1, kDaysMax * 86400)},
  });
}

void AddReplication(BrokerOptions* o, std::map<std::string, Setter>* setters) {
  setters->merge(std::map<std::string, Setter>{
      {"synod.log.sync", Flag(&o->sync_before_ack)},
      {"replica.lag.time.max.ms", Millis(&o->replica_lag_time_max, 1, kInt64Max / 1000000)},
      {"replica.fetch.wait.max.ms", Millis(&o->replica_fetch_wait_max, 1)},
      {"replica.fetch.max.bytes", Num(&o->replica_fetch_max_bytes, 0, kInt32Max)},
      {"replica.fetch.response.max.bytes", Num(&o->replica_fetch_response_max_bytes, 0, kInt32Max)},
      {"synod.isr.change.interval.ms", Millis(&o->isr_change_interval, 1, 60000)},
      {"replica.high.watermark.checkpoint.interval.ms", Millis(&o->high_watermark_checkpoint_interval, 1)},
      {"log.retention.check.interval.ms", Millis(&o->retention_check_interval, 1, kInt64Max / 1000000)},
  });
}

void AddGroups(BrokerOptions* o, std::map<std::string, Setter>* setters) {
  setters->merge(std::map<std::string, Setter>{
      {"group.initial.rebalance.delay.ms", Millis(&o->group_initial_rebalance_delay, 0)},
      {"group.min.session.timeout.ms", Millis(&o->group_session_timeout_min, 1)},
      {"group.max.session.timeout.ms", Millis(&o->group_session_timeout_max, 1)},
      {"group.max.size", Num(&o->group_max_size, 1, kInt32Max)},
      {"offsets.retention.minutes", Time(&o->offsets_retention, absl::Minutes(1), 1, kInt32Max)},
      {"offset.metadata.max.bytes", Num(&o->offset_metadata_max_bytes, 0, kInt32Max)},
      {"synod.offset.commit.interval.ms", Millis(&o->offset_commit_interval, 0, 1000)},
  });
}

void AddDoors(BrokerConfig* c, std::map<std::string, Setter>* setters) {
  setters->merge(std::map<std::string, Setter>{
      {"broker.rack", Text(&c->options.rack)},
      {"fetch.max.bytes", Num(&c->options.fetch_max_bytes, 1024, kInt32Max)},
      {"socket.request.max.bytes", Num(&c->options.socket_request_max_bytes, 1, kRequestMax)},
      {"max.connections", Num(&c->max_connections, 0, kInt32Max)},
      {"connections.max.idle.ms", IdleLimit(&c->connections_max_idle)},
      {"zookeeper.session.timeout.ms", Millis(&c->session_timeout, 1)},
      {"zookeeper.connection.timeout.ms", Millis(&c->ensemble_within, 1)},
      {"synod.zookeeper.auth.file", Text(&c->ensemble_auth_file)},
      {"synod.disconnect.grace.ms", Millis(&c->disconnect_grace, 0)},
      {"controlled.shutdown.enable", Flag(&c->controlled_shutdown)},
      {"synod.admin.enable", Flag(&c->admin_enabled)},
      {"synod.admin.address", Text(&c->admin_address)},
      {"synod.admin.port", Num(&c->admin_port, 0, 65535)},
      {"synod.messages.level", Level(&c->message_level)},
      {"synod.messages.file", Text(&c->message_file)},
  });
}

}  // namespace

const Property* RawConfig::Find(const std::string& key) const {
  auto found = given.find(key);
  return found == given.end() || found->second.value.empty() ? nullptr : &found->second;
}

std::string RawConfig::ValueOf(const std::string& key) const {
  const Property* property = Find(key);
  return property == nullptr ? "" : property->value;
}

std::string Where(const Property& property) {
  const std::string text = absl::StrCat(property.key, "=", IsSecret(property.key) ? "(not shown)" : property.value);
  if (property.line == kOverrideLine) return absl::StrCat("--override ", text);
  if (property.line == kDefaultLine) return absl::StrCat(text, " (the default)");
  return absl::StrCat("line ", property.line, ": ", text);
}

absl::Status Refuse(const Property& property, absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat(Where(property), ": ", why));
}

absl::StatusOr<int64_t> Number(const Property& property, int64_t low, int64_t high) {
  int64_t value = 0;
  if (!absl::SimpleAtoi(property.value, &value)) return Refuse(property, "must be a whole number");
  if (value >= low && value <= high) return value;
  return Refuse(property, high >= kInt32Max ? absl::StrCat("must be ", low, " or more, and no more than ", high)
                                            : absl::StrCat("must be between ", low, " and ", high));
}

absl::StatusOr<bool> TrueOrFalse(const Property& property) {
  if (absl::EqualsIgnoreCase(property.value, "true")) return true;
  if (absl::EqualsIgnoreCase(property.value, "false")) return false;
  return Refuse(property, "must be true or false");
}

std::map<std::string, Setter> Setters(BrokerConfig* config) {
  std::map<std::string, Setter> setters;
  AddTopics(&config->options, &setters);
  AddReplication(&config->options, &setters);
  AddGroups(&config->options, &setters);
  AddDoors(config, &setters);
  return setters;
}

}  // namespace synod::broker::server
