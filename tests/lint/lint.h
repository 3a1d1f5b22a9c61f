// The rules of docs/internals/contributing.md that a program can check: the floor plan, the bans, sizes, documents,
// cited rules, mutants, the Python tests.
//
// Every check is a pure function from file contents to findings, so that each is itself tested on bad samples;
// lint_test.cc runs them over the repository. A check knows paths relative to the repository's root, with '/'.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace synod::lint {

struct SourceFile {
  std::string path;
  std::string text;
};

struct Finding {
  std::string path;
  int line = 0;  // from 1; 0: the file as a whole
  std::string message;
};
std::string ToString(const std::vector<Finding>& findings);

// ---- reading ----

// Every file below `root`/`folder` whose name ends in one of `endings`, sorted by path. Hidden folders and build output
// are left out.
std::vector<SourceFile> LoadTree(const std::string& root, const std::string& folder,
                                 const std::vector<std::string>& endings);
// The text with comments and the insides of string and character literals blanked, line breaks kept: what a ban may
// match.
std::string BlankCommentsAndLiterals(std::string_view text);
std::vector<std::string> SplitLines(std::string_view text);

bool StartsWithOneOf(std::string_view text, const std::vector<std::string_view>& prefixes);

struct Include {
  int line = 0;
  std::string target;
  bool angled = false;
};
std::vector<Include> Includes(std::string_view text);

struct Library {
  std::string name;                    // its CMake target
  std::vector<std::string> deps;       // the targets that it may include, and "proto"
  std::vector<std::string> main_deps;  // further ones for its main.cc
};
using DependencyTable = std::map<std::string, Library>;  // by folder
// From the synod_library and synod_binary lines of coordinator/CMakeLists.txt and broker/CMakeLists.txt.
DependencyTable ReadDependencyTable(const std::vector<SourceFile>& cmake_files);
// The library of the innermost folder around `path`; null if there is none.
const DependencyTable::value_type* LibraryOf(const DependencyTable& table, std::string path);

// ---- checks of one file ----

// A file of coordinator/ or broker/ includes only the libraries that the table allows, and third-party headers only
// where they may be.
std::vector<Finding> CheckFloors(const DependencyTable& table, const SourceFile& file);
// Clocks, randomness, threads, files and the like outside the adapters. In the deterministic folders also hash tables
// of the standard library.
std::vector<Finding> CheckBans(const SourceFile& file);
// Hash tables of abseil are not iterated in the deterministic folders unless the loop says why its order shows nowhere
// ("order-free: why"). `header`: the text of the .h beside a .cc, for the members declared there; may be empty.
std::vector<Finding> CheckHashOrder(const SourceFile& file, std::string_view header);
// Lines of a file, length of lines, #pragma once, words that promise instead of do.
std::vector<Finding> CheckText(const SourceFile& file);
// A .cc with a .h of its name beside it includes that first: so the header is known to compile alone.
std::vector<Finding> CheckOwnHeaderFirst(const SourceFile& file, const std::set<std::string>& all_paths);
// Waiting in tests that have a clock to step.
std::vector<Finding> CheckSleeps(const SourceFile& file);

// ---- checks of many ----

// A file includes what it names, itself or through others of `files`. The compiler cannot tell: it reads files in
// batches (synod_batches in CMakeLists.txt).
std::vector<Finding> CheckIncludes(const std::vector<SourceFile>& files);
// A class's definition and its member definitions in all files of its folder, nested classes such as an Impl included.
std::vector<Finding> CheckClassSizes(const std::vector<SourceFile>& files, int lines_max);
// A library that starts a thread has unit tests among `files`, and tests/CMakeLists.txt lists it for the thread
// sanitizer. Whether those tests start the thread is left to review.
std::vector<Finding> CheckThreadsAreSanitized(const DependencyTable& table, const std::vector<SourceFile>& files,
                                              const std::string& tests_cmake_text);
// Every document is reached from `root_document` by links, and every relative link leads to a file of `all_paths`.
std::vector<Finding> CheckDocuments(const std::vector<SourceFile>& documents, const std::string& root_document,
                                    const std::set<std::string>& all_paths);
// The rules (L1, D4, ...) that docs/internals/rules.md states: what begins an item of its lists.
std::set<std::string> StatedRules(std::string_view document);
// Those that a text names anywhere.
std::set<std::string> CitedRules(std::string_view text);
// Every mutant of tests/sim/mutants.txt can be built: what it replaces stands once in one of `sources`.
std::vector<Finding> CheckMutants(const SourceFile& list, const std::vector<SourceFile>& sources);
// A Python file imports only its own folder of tests/, tests/harness and tests/support. Scripts import only those two.
std::vector<Finding> CheckTestImports(const std::vector<SourceFile>& files);
// The Python suites that do not use pytest are exactly those of `list`. `files`: Python files and CMakeLists.txt.
std::vector<Finding> CheckSuitesUsePytest(const SourceFile& list, const std::vector<SourceFile>& files);

}  // namespace synod::lint
