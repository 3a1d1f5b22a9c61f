// The configuration keys of a server: those that it applies, and those that it only recognizes.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/runtime/program/config_values.h"

namespace synod::runtime {

using Setters = std::map<std::string, Setter>;

// A key of ZooKeeper or Kafka that has no effect in Synod.
struct IneffectiveKey {
  std::string_view pattern;  // a key, or a prefix followed by '*'; lowercase in the Kafka dialect
  // The values that ask for what Synod does anyway, separated by '|' and compared without case, or "*" for all.
  std::string_view harmless_values;
  std::string_view reason;
  // Whether any other value stops the start, because ignoring it would remove a protection or risk data.
  bool refused = false;
};

// What a server does with a key that has no setter.
struct KeyVerdict {
  enum class Kind {
    kHarmless,  // accepted silently
    kIgnored,   // accepted with a warning
    kRefused,   // stops the start
    kUnknown,   // accepted with a warning, which suggests a similar key if there is one
  };
  Kind kind = Kind::kHarmless;
  std::string reason;  // empty for kHarmless
};

// Immutable. Invariant: every ineffective key that can cause a message has a reason.
class KeyTable {
 public:
  // The first row of `ineffective` that matches a key applies; the rows must outlive the table. `other_keys` are those
  // that the server reads without a setter. They serve as suggestions only.
  KeyTable(Dialect dialect, Setters setters, std::span<const IneffectiveKey> ineffective,
           std::vector<std::string> other_keys);

  bool HasSetter(const std::string& key) const { return setters_.contains(key); }

  // Runs the setter of `key`, the canonical spelling of property.key. Requires HasSetter(key).
  absl::Status Set(const std::string& key, const Property& property) const;

  // Consults the ineffective keys alone, whether or not the key has a setter.
  KeyVerdict Classify(const std::string& key, const std::string& value) const;

 private:
  bool IsUnset(const std::string& value) const { return dialect_ == Dialect::kKafka && value.empty(); }
  std::string UnknownKeyReason(const std::string& key) const;

  const Dialect dialect_;
  const Setters setters_;
  const std::span<const IneffectiveKey> ineffective_;
  std::vector<std::string> suggestions_;
};

}  // namespace synod::runtime
