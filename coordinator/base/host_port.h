// Formats a network address.
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace synod {

// "127.0.0.1:2181" or "[::1]:2181". An IPv6 `host` may be given with or without brackets.
inline std::string HostPort(const std::string& host, uint16_t port) {
  const bool needs_brackets = host.find(':') != std::string::npos && !host.starts_with('[');
  return needs_brackets ? absl::StrCat("[", host, "]:", port) : absl::StrCat(host, ":", port);
}

}  // namespace synod
