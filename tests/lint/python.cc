// The rules for the Python tests: which folder may import which, and that a new suite uses pytest.
#include <regex>
#include <set>
#include <string>
#include <vector>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

// The folder directly below tests/ that holds `path`; empty if there is none.
std::string AreaOf(const std::string& path) {
  constexpr std::string_view kTests = "tests/";
  const size_t end = path.find('/', kTests.size());
  return path.starts_with(kTests) && end != std::string::npos ? path.substr(kTests.size(), end - kTests.size()) : "";
}

void AddMatches(const std::string& text, const std::regex& pattern, std::set<std::string>* out) {
  for (std::sregex_iterator it(text.begin(), text.end(), pattern), end; it != end; ++it) out->insert((*it)[1]);
}

// The names directly below the package `tests` that the statement in lines[at] imports.
std::set<std::string> ImportedFromTests(const std::vector<std::string>& lines, size_t at) {
  static const std::regex kStatement(R"(^\s*(from|import)\s|import_module\(|__import__\()");
  static const std::regex kBelowTests(R"((?:^|[^\w.])tests\.(\w+))");
  static const std::regex kFromTests(R"(^\s*from\s+tests\s+import\b([^#]*))");
  static const std::regex kName(R"((?:^|[,(])\s*(\w+))");
  std::set<std::string> names;
  std::smatch match;
  if (std::regex_search(lines[at], match, kFromTests)) {
    std::string list = match[1];
    while (list.find('(') != std::string::npos && list.find(')') == std::string::npos && ++at < lines.size()) {
      list += lines[at].substr(0, lines[at].find('#'));
    }
    AddMatches(list, kName, &names);
  } else if (std::regex_search(lines[at], kStatement)) {
    AddMatches(lines[at].substr(0, lines[at].find('#')), kBelowTests, &names);
  }
  return names;
}

// The files named NAME_test.py, and those that a CMakeLists.txt names relative to its folder, as a COMMAND does.
std::set<std::string> SuitePaths(const std::vector<SourceFile>& files) {
  static const std::regex kScript(R"([\s(]([\w/]+\.py)\b)");
  constexpr std::string_view kCMake = "CMakeLists.txt";
  std::set<std::string> suites;
  for (const SourceFile& file : files) {
    if (file.path.ends_with("_test.py")) suites.insert(file.path);
    if (!file.path.ends_with(kCMake)) continue;
    std::set<std::string> scripts;
    for (const std::string& line : SplitLines(file.text)) AddMatches(line.substr(0, line.find('#')), kScript, &scripts);
    const std::string folder = file.path.substr(0, file.path.size() - kCMake.size());
    for (const std::string& script : scripts) suites.insert(folder + script);
  }
  return suites;
}

}  // namespace

std::vector<Finding> CheckTestImports(const std::vector<SourceFile>& files) {
  static const std::regex kRelative(R"(^\s*from\s+\.)");
  std::set<std::string> areas;
  for (const SourceFile& file : files) areas.insert(AreaOf(file.path));
  for (const char* shared : {"harness", "support"}) areas.erase(shared);

  std::vector<Finding> findings;
  for (const SourceFile& file : files) {
    const std::vector<std::string> lines = SplitLines(file.text);
    for (size_t i = 0; i < lines.size(); ++i) {
      if (lines[i].find("import") == std::string::npos) continue;
      const int number = static_cast<int>(i + 1);
      if (std::regex_search(lines[i], kRelative)) {
        findings.push_back({file.path, number, "has a relative import; name the module in full"});
      }
      for (const std::string& name : ImportedFromTests(lines, i)) {
        if (!areas.contains(name) || name == AreaOf(file.path)) continue;
        findings.push_back({file.path, number, "imports from tests/" + name + "; move shared code to tests/harness"});
      }
    }
  }
  return findings;
}

std::vector<Finding> CheckSuitesUsePytest(const SourceFile& list, const std::vector<SourceFile>& files) {
  const std::set<std::string> suites = SuitePaths(files);
  std::set<std::string> without_pytest;
  for (const SourceFile& file : files) {
    if (suites.contains(file.path) && file.text.find("sys.exit(run_pytest(__file__") == std::string::npos) {
      without_pytest.insert(file.path);
    }
  }
  std::vector<Finding> findings;
  const std::vector<std::string> lines = SplitLines(list.text);
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].empty() || lines[i].starts_with("#") || without_pytest.erase(lines[i]) == 1) continue;
    findings.push_back({list.path, static_cast<int>(i + 1), lines[i] + " is gone or uses pytest; delete this line"});
  }
  for (const std::string& path : without_pytest) {
    findings.push_back({path, 0, "a new suite must use pytest; see tests/harness/pytest_suite.py"});
  }
  return findings;
}

}  // namespace synod::lint
