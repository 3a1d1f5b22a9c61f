// Several small formats in one target: the first byte of the input says which.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "tests/fuzz/targets.h"
#include "tests/support/zookeeper_records.h"

namespace synod::fuzz {

// Their order is that of the kept inputs: new ones go to the end.
using Check = void (*)(std::string_view bytes);

template <size_t kCount>
void RunOneOf(const std::array<Check, kCount>& checks, std::string_view input) {
  if (input.empty()) return;
  checks[static_cast<uint8_t>(input[0]) % kCount](testing::ExactBytes(input.substr(1)).view());
}

// `values` has one for each check, in their order.
template <size_t kCount>
std::vector<Seed> InOrder(const std::array<Check, kCount>&, std::vector<Seed> values) {
  SYNOD_CHECK_EQ(values.size(), kCount) << "a seed too many or too few gives the later ones to the wrong checks";
  for (size_t i = 0; i < values.size(); ++i) values[i].bytes.insert(0, 1, static_cast<char>(i));
  return values;
}

// What ends in a checksum stands in the input without it: no fuzzer finds one.
inline std::string Sealed(std::string_view bytes) {
  ByteWriter out;
  out.Append(bytes);
  out.U32(Crc32c(bytes));
  return out.Take();
}
inline std::string WithoutSeal(std::string bytes) {
  bytes.resize(bytes.size() - sizeof(uint32_t));
  return bytes;
}

}  // namespace synod::fuzz
