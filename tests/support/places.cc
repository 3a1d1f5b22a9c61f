#include "tests/support/places.h"

#include <cstdlib>
#include <iostream>
#include <sstream>

namespace synod {

std::string SourceDirectory() { return SourcePath(""); }

std::string SourcePath(const std::string& relative) {
  const std::string path = SYNOD_SOURCE_DIR + (relative.empty() ? "" : "/" + relative);
  const char* inputs = std::getenv("SYNOD_INPUTS");
  if (inputs == nullptr) return path;
  std::istringstream lines(inputs);
  for (std::string input; std::getline(lines, input);) {
    if ((path + "/").starts_with(input + "/")) return path;
  }
  std::cerr << path << " is not an input of this suite; add it to the suite's INPUTS in CMake\n";
  std::abort();
}

std::string BinaryDirectory() {
  const char* other = std::getenv("SYNOD_BIN_DIR");
  return other != nullptr ? other : SYNOD_BIN_DIR;
}

}  // namespace synod
