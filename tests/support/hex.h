// Bytes that a test writes as hexadecimal text.
#pragma once

#include <string>
#include <string_view>

#include "coordinator/base/check.h"
#include "coordinator/base/hex.h"

namespace synod {

inline std::string BytesOfHex(std::string_view hex) {
  const auto bytes = FromHex(hex);
  SYNOD_CHECK(bytes.has_value());
  return bytes.value_or("");
}

}  // namespace synod
