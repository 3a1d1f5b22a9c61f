#include "coordinator/migration/convert/ignored_keys.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "coordinator/base/printable.h"

namespace synod::migration {
namespace {

using FileKeys = std::map<std::string, std::string>;

// ZooKeeper turns a key K that it does not know into the system property zookeeper.K. So K has no effect if it has
// that prefix already, or if the property has another name.
constexpr std::string_view kPropertyPrefix = "zookeeper.";
constexpr std::array<std::string_view, 6> kKeysOfOtherProperties = {"adminPort",
                                                                    "connectionMaxTokens",
                                                                    "connectionTokenFillCount",
                                                                    "connectionTokenFillTime",
                                                                    "outstandingHandshake.limit",
                                                                    "sessionlessCnxnTimeout"};
constexpr int64_t kZooKeeperMaxBuffer = 0xfffff;

bool HasValue(const FileKeys& keys, const std::string& key, const char* value) {
  const auto found = keys.find(key);
  return found != keys.end() && absl::EqualsIgnoreCase(found->second, value);
}

// What Synod does because of a key that ZooKeeper ignores; null for other keys.
const char* EffectInSynodAlone(const FileKeys& keys, const std::string& key, const std::string& value) {
  const bool prefixed = key.starts_with(kPropertyPrefix);
  const std::string name = key.substr(prefixed ? kPropertyPrefix.size() : 0);
  const bool yes = absl::EqualsIgnoreCase(value, "yes");
  const bool on = yes || absl::EqualsIgnoreCase(value, "true");
  if (prefixed && HasValue(keys, name, value.c_str())) return nullptr;
  if (name == "requireClientAuthScheme" || name == "sessionRequireClientSASLAuth") {
    const bool requires_sasl = on || absl::EqualsIgnoreCase(value, "sasl");
    const bool zookeeper_too =
        HasValue(keys, "sessionRequireClientSASLAuth", "true") ||
        (HasValue(keys, "enforce.auth.enabled", "true") && HasValue(keys, "enforce.auth.schemes", "sasl"));
    return requires_sasl && !zookeeper_too ? "make Synod refuse clients without SASL" : nullptr;
  }
  // ZooKeeper takes only "true" for the first, and only "yes" for the second.
  if (name == "enforce.auth.enabled")
    return on && (prefixed || yes) ? "make Synod refuse unauthenticated clients" : nullptr;
  if (name == "skipACL") return on && (prefixed || value != "yes") ? "make Synod stop checking ACLs" : nullptr;
  if (name == "readonlymode.enabled")
    return on ? "make Synod serve stale data to read-only clients without a quorum" : nullptr;
  if (name == "znode.container.maxNeverUsedIntervalMs")
    return std::strtoll(value.c_str(), nullptr, 10) > 0 ? "make Synod delete containers that never had a child"
                                                        : nullptr;
  if (name == "jute.maxbuffer") {
    const int64_t bytes = std::strtoll(value.c_str(), nullptr, absl::StartsWithIgnoreCase(value, "0x") ? 16 : 10);
    return bytes < kZooKeeperMaxBuffer ? "make Synod refuse requests that ZooKeeper's default limit allows" : nullptr;
  }
  const bool misnamed =
      std::find(kKeysOfOtherProperties.begin(), kKeysOfOtherProperties.end(), name) != kKeysOfOtherProperties.end();
  return prefixed || misnamed ? "may take effect in Synod" : nullptr;
}

}  // namespace

std::vector<Finding> ExamineKeys(const FileKeys& keys) {
  std::map<std::string, std::vector<std::string>> by_effect;
  for (const auto& [key, value] : keys) {
    if (const char* effect = EffectInSynodAlone(keys, key, value)) by_effect[effect].push_back(Printable(key));
  }
  std::vector<Finding> findings;
  for (auto& [effect, names] : by_effect) {
    Finding& finding = findings.emplace_back();
    finding.problem = "lines of zoo.cfg that ZooKeeper ignores, but that " + effect;
    finding.advice =
        "Leave them out of Synod's file, unless you want that or a JVM flag gives ZooKeeper the same setting";
    finding.count = names.size();
    finding.examples = std::move(names);
  }
  return findings;
}

}  // namespace synod::migration
