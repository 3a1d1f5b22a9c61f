// What a program answers to --version.
#pragma once

namespace synod {

// "0.3.0 (commit 0123456789ab)". For main.cc files only: the definition changes with every commit, so it is linked into
// the programs and into no library (scripts/cmake/version.cmake).
extern const char* const kBuildVersion;

}  // namespace synod
