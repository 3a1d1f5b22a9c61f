// The keys of a server.properties that have an effect, and what each takes.
#pragma once

#include <map>
#include <set>
#include <string>

#include "broker/server/config.h"
#include "coordinator/runtime/program/key_table.h"

namespace synod::broker::server {

using runtime::Describe;
using runtime::InvalidProperty;
using runtime::Property;

inline constexpr runtime::Dialect kDialect = runtime::Dialect::kKafka;

struct RawConfig {
  BrokerConfig config;
  std::map<std::string, Property> given;  // by key; the last of each counts
  std::set<std::string> used;             // keys in the table of ineffective keys that have an effect in this file

  // Null: not given, or given without a value, which means the same in Kafka.
  const Property* Find(const std::string& key) const;
  std::string ValueOf(const std::string& key) const;  // empty: the same
};

// The setters write into *config, which outlives them. Keys that are read together (IsCompleted) and the defaults of
// topics have none.
runtime::KeyTable MakeKeyTable(BrokerConfig* config);

}  // namespace synod::broker::server
