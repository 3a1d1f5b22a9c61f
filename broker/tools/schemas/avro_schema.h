// What decoding needs of an Avro schema. Defaults, aliases and the spelling of names do not affect the bytes, so they
// are not checked: Avro's libraries disagree on what is valid.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::schemas {

struct AvroType {
  // The primitive kinds come first, up to kBytes.
  enum Kind {
    kNull,
    kBoolean,
    kInteger,
    kFloat,
    kDouble,
    kString,
    kBytes,
    kFixed,
    kEnum,
    kRecord,
    kArray,
    kMap,
    kUnion
  };
  enum Logical { kNone, kDecimal, kBigDecimal, kDate, kTime, kTimestamp, kLocalTimestamp, kUuid, kDuration };

  Kind kind = kNull;
  Logical logical = kNone;
  int64_t size = 0;                       // of a fixed
  int64_t scale = 0;                      // the digits after the point, of a decimal or of a time's seconds
  std::vector<std::string> names;         // of fields or symbols
  std::vector<const AvroType*> children;  // the types of fields, branches, items or values
};

// Owns the types of a schema and of those that it refers to.
class AvroSchema {
 public:
  // The text may use the names that earlier ones defined. InvalidArgument: it is not a schema.
  absl::StatusOr<const AvroType*> Add(const std::string& text);

 private:
  // `space` is the enclosing namespace.
  absl::StatusOr<const AvroType*> Parse(const nlohmann::json& node, const std::string& space, int depth);
  absl::Status ParseNamed(const nlohmann::json& node, std::string space, int depth, AvroType* type);
  absl::Status AddChild(const nlohmann::json& node, const std::string& space, int depth, AvroType* parent);

  std::deque<AvroType> types_;
  std::map<std::string, const AvroType*> named_;  // by namespace, a dot and name
};

}  // namespace synod::schemas
