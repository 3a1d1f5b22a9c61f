// The JSON that the commands print. Include it only from .cc files: nlohmann's header is slow to compile.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "coordinator/client/types.h"

namespace synod::cli {

// Object members keep the order in which they were added.
using JsonValue = nlohmann::ordered_json;

// The value on one line. Scripts depend on these differences from JsonValue::dump:
//  - Floating-point numbers have three decimals.
//  - Each byte that is not part of a UTF-8 character becomes \ufffd.
//  - Every character that is unsafe on a terminal (IsUnprintable) becomes \uXXXX, except that a newline is \n.
std::string JsonText(const JsonValue& value);

// null, a string, or {"hex": "..."} if the data is not UTF-8.
JsonValue DataJson(const client::Data& data);
JsonValue StatJson(const client::Stat& stat);
JsonValue NumberOrNull(std::optional<int64_t> number);
// For numbers that are negative when they are unknown or not set.
JsonValue NullIfNegative(int64_t number);

}  // namespace synod::cli
