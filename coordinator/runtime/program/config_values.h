// Parses configuration values, and builds the setters that a key table consists of.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/program/config_file.h"

namespace synod::runtime {

// The product whose file format a server reads.
enum class Dialect {
  kZooKeeper,  // integers may be hexadecimal (0x9fffff), and booleans may be yes or no
  kKafka,      // a key with an empty value is not set
};

inline constexpr int64_t kInt32Max = std::numeric_limits<int32_t>::max();
inline constexpr int64_t kInt64Max = std::numeric_limits<int64_t>::max();
inline constexpr int64_t kMaxPort = std::numeric_limits<uint16_t>::max();

// InvalidArgument, naming the property, if the value is malformed or outside [low, high].
absl::StatusOr<int64_t> ParseInteger(const Property& property, Dialect dialect, int64_t low, int64_t high);
absl::StatusOr<bool> ParseBoolean(const Property& property, Dialect dialect);

// Validates a value and stores it, or returns InvalidArgument. The target of a setter must outlive it.
using Setter = std::function<absl::Status(const Property&, Dialect)>;

// Passes an integer in [low, high] to `store`.
Setter IntegerWith(int64_t low, int64_t high, std::function<void(int64_t)> store);

// Stores an integer in [low, high], multiplied by `unit`. The product must fit into T.
template <typename T>
Setter Integer(T* target, int64_t low, int64_t high, int64_t unit = 1) {
  return IntegerWith(low, high, [=](int64_t value) { *target = static_cast<T>(value * unit); });
}

// Stores a number of `unit`s in [low, high].
Setter Duration(absl::Duration* target, absl::Duration unit, int64_t low, int64_t high);
Setter Millis(absl::Duration* target, int64_t low, int64_t high = kInt32Max);

// T is bool or std::optional<bool>.
template <typename T>
Setter Boolean(T* target) {
  return [=](const Property& property, Dialect dialect) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(*target, ParseBoolean(property, dialect));
    return absl::OkStatus();
  };
}

// Stores any text that is not empty.
Setter Text(std::string* target);

// Stores one of at least two `choices`.
Setter OneOf(std::string* target, std::vector<std::string> choices);

// The values that LogOptions (serve.h) accepts.
Setter LogLevelName(std::string* target);
Setter LogFormatName(std::string* target);

}  // namespace synod::runtime
