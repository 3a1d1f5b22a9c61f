// Reads the configuration file of a server, and names its lines in messages.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::runtime {

using process::Property;

// Values of Property::line for a property that is not in a file.
inline constexpr int kOverrideLine = 0;  // --override on the command line
inline constexpr int kDefaultLine = -1;
inline constexpr int kJvmFlagLine = -2;  // a -D option in SERVER_JVMFLAGS or JVMFLAGS

// NotFound, with the path and the cause, if the file cannot be read.
absl::StatusOr<std::string> ReadConfigFile(const std::string& path);

// Parses `text` and keeps the last line of each key, as Java does, in the order of the file. Every other line gets a
// warning. `canonical_key`, if given, maps the spellings of a key to one.
absl::StatusOr<std::vector<Property>> ParseEffectiveProperties(
    std::string_view text, std::vector<std::string>* warnings,
    const std::function<std::string(const std::string&)>& canonical_key = std::identity());

// The items of a comma-separated list, trimmed, without empty ones.
std::vector<std::string> SplitList(absl::string_view text);

// The key, or "(not shown)" if the line may be a misplaced part of a secret (A18).
std::string RedactedKey(const Property& property);
// The value, or "(not shown)" if it may be a password or another credential.
std::string RedactedValue(const Property& property);

// For a key whose value the server uses, and so may print anywhere. InvalidArgument: a stray backslash has joined a
// line with a secret to the value.
absl::Status MarkKnownKey(Property* property);
// For a key that the server ignores. Hides the value unless it is a small number or a Boolean: the key may be a
// plug-in's credential, or a misspelling of a key that holds a secret.
void MarkUnknownKey(Property* property);

// "line 3: KEY=VALUE", "--override KEY=VALUE", "-DKEY=VALUE in ..." or "KEY=VALUE (the default)". The value is
// redacted.
std::string Describe(const Property& property);

// InvalidArgument "line 3: KEY=VALUE: problem".
absl::Status InvalidProperty(const Property& property, absl::string_view problem);

// "line 3: KEY predicate", or "-DKEY in ... predicate".
std::string KeyWarning(const Property& property, absl::string_view predicate);

}  // namespace synod::runtime
