#pragma once

#include <string>

namespace synod {

// The checkout that the tests were built from, an absolute path without a slash at its end.
std::string SourceDirectory();

// A file or folder of the checkout. Under scripts/run_tests.py it must be among the suite's INPUTS
// (tests/functions.cmake), as the whole checkout must for SourceDirectory.
std::string SourcePath(const std::string& relative);

// Where the programs are that tests start, the same: SYNOD_BIN_DIR of the environment, or where the build that made the
// test puts them.
std::string BinaryDirectory();

}  // namespace synod
