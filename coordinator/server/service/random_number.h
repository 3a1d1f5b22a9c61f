#pragma once

#include <cstdint>
#include <cstring>
#include <string>

#include "coordinator/base/check.h"
#include "coordinator/server/service/service.h"

namespace synod::service {

// Returns 64 bits that cannot be guessed.
inline uint64_t SecureRandomNumber(const ServiceDependencies& host) {
  uint64_t number = 0;
  const std::string bytes = host.secure_bytes(sizeof number);
  SYNOD_CHECK_EQ(bytes.size(), sizeof number);
  std::memcpy(&number, bytes.data(), sizeof number);
  return number;
}

}  // namespace synod::service
