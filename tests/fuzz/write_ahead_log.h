// The replay of a write-ahead log, as one of the checks of the target broker_file.
//
//   input := { u8 flags , blob entries }*
//
// Each pair becomes a frame with a valid checksum. The flags start the next file (1), skip a frame number (2), or store
// the bytes without a frame around them (4).
#pragma once

#include <string>
#include <string_view>

namespace synod::fuzz {

void CheckWriteAheadLog(std::string_view input);
// An input whose replay restores records.
std::string ExampleWriteAheadLog();

}  // namespace synod::fuzz
