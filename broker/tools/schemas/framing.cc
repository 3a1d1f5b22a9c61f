#include "broker/tools/schemas/framing.h"

#include <cstdint>

#include "absl/strings/escaping.h"
#include "coordinator/base/absl_view.h"

namespace synod::schemas {

std::optional<Framed> ParseFraming(std::string_view header, std::string_view bytes) {
  constexpr size_t kIdPrefixBytes = 5, kGuidPrefixBytes = 17;
  const auto rest = [&](size_t skipped) {
    return header.empty() ? std::string(bytes.substr(skipped)) : std::string(header.substr(skipped)).append(bytes);
  };
  if (header.size() >= kGuidPrefixBytes && header[0] == 1) {
    std::string guid = absl::BytesToHexString(Sv(header.substr(1, kGuidPrefixBytes - 1)));
    for (const size_t at : {8, 13, 18, 23}) guid.insert(at, "-");
    return Framed{guid, rest(kGuidPrefixBytes)};
  }
  const std::string_view prefix = header.empty() ? bytes : header;
  if (prefix.size() < kIdPrefixBytes || prefix[0] != 0) return std::nullopt;
  uint32_t id = 0;
  for (const char byte : prefix.substr(1, 4)) id = id << 8 | static_cast<uint8_t>(byte);
  // No registry assigns these, and small big-endian integers begin with them.
  if (id == 0 || id > INT32_MAX) return std::nullopt;
  return Framed{std::to_string(id), rest(kIdPrefixBytes)};
}

}  // namespace synod::schemas
