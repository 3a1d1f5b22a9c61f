// CheckThreadsAreSanitized.
#include <algorithm>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

std::set<std::string> ThreadSanitizedNames(const std::string& cmake_text) {
  static const std::regex kList(R"((?:^|\n)set\(tsan_(?:long_)?libraries\s([^)]*)\))"), kName(R"(\w+)");
  std::set<std::string> names;
  for (std::sregex_iterator list(cmake_text.begin(), cmake_text.end(), kList), end; list != end; ++list) {
    for (std::sregex_iterator name((*list)[1].first, (*list)[1].second, kName); name != end; ++name)
      names.insert(name->str());
  }
  return names;
}

// The first line that starts a thread or declares something that does; 0: there is none.
int LineThatStartsAThread(const SourceFile& file) {
  static const std::regex kStart(
      R"(\bstd::j?thread\b(?!::)|\b(std::async|pthread_create|WorkerThread|StandbyThread|SyncPool)\b)");
  const std::vector<std::string> lines = SplitLines(BlankCommentsAndLiterals(file.text));
  const auto found =
      std::find_if(lines.begin(), lines.end(), [](const std::string& line) { return std::regex_search(line, kStart); });
  return found == lines.end() ? 0 : static_cast<int>(found - lines.begin()) + 1;
}

}  // namespace

std::vector<Finding> CheckThreadsAreSanitized(const DependencyTable& table, const std::vector<SourceFile>& files,
                                              const std::string& tests_cmake_text) {
  const std::set<std::string> sanitized = ThreadSanitizedNames(tests_cmake_text);
  std::set<std::string> tested_folders;
  for (const SourceFile& file : files) {
    if (file.path.ends_with("_test.cc")) tested_folders.insert(file.path.substr(0, file.path.rfind('/')));
  }
  std::set<std::string> judged;
  std::vector<Finding> findings;
  for (const SourceFile& file : files) {
    const auto* const entry = LibraryOf(table, file.path);
    if (entry == nullptr || judged.contains(entry->first)) continue;
    const int line = LineThatStartsAThread(file);
    if (line == 0) continue;
    judged.insert(entry->first);
    std::string name = entry->second.name;
    if (name.starts_with("coordinator_")) name.erase(0, name.find('_') + 1);
    if (!sanitized.contains(name))
      findings.push_back(
          {file.path, line, "starts a thread: add " + name + " to tsan_libraries in tests/CMakeLists.txt"});
    if (const std::string folder = "tests/unit/" + entry->first; !tested_folders.contains(folder))
      findings.push_back({file.path, line, "starts a thread: add a test that runs it to " + folder});
  }
  return findings;
}

}  // namespace synod::lint
