// The size of classes. It relies on the layout that clang-format enforces: top-level definitions start in column 0.
#include <algorithm>
#include <map>
#include <regex>
#include <string>
#include <utility>
#include <vector>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

// The Raft algorithm is one state machine, and reads best as one class.
constexpr std::string_view kExemptClass = "coordinator/raft/consensus/Core";

// A declaration or definition at namespace scope.
struct TopLevelItem {
  std::string head;  // up to its first brace
  int lines = 0;
};

std::vector<TopLevelItem> TopLevelItems(const std::string& text) {
  std::vector<TopLevelItem> items;
  TopLevelItem item;
  bool in_body = false;
  std::ptrdiff_t depth = 0;
  for (const std::string& line : SplitLines(BlankCommentsAndLiterals(text))) {
    const size_t last = line.find_last_not_of(' ');
    if (item.lines == 0 && (last == std::string::npos || StartsWithOneOf(line, {"#", "}", "namespace ", " "})))
      continue;
    ++item.lines;
    if (!in_body) item.head += line.substr(0, line.find('{')) + " ";
    in_body = in_body || line.find('{') != std::string::npos;
    depth += std::count(line.begin(), line.end(), '{') - std::count(line.begin(), line.end(), '}');
    if (depth == 0 && last != std::string::npos && (line[last] == ';' || line[last] == '}')) {
      items.push_back(std::exchange(item, {}));
      in_body = false;
    }
  }
  return items;
}

// The outermost class that an item defines or belongs to; empty if there is none.
std::string OwningClass(const std::string& head) {
  static const std::regex kClass(R"(^(?:template <.*> )?(?:class|struct) (?:\[\[\w+\]\] )?([A-Z]\w*))");
  static const std::regex kMember(R"(^[^(]*?\b([A-Z]\w*)(?:<[\w, ]*>)?(?:::\w+)*::(?:~?\w+|operator[^(]*)\()");
  std::smatch match;
  return std::regex_search(head, match, kClass) || std::regex_search(head, match, kMember) ? match[1].str() : "";
}

}  // namespace

std::vector<Finding> CheckClassSizes(const std::vector<SourceFile>& files, int lines_max) {
  std::map<std::string, int> sizes;  // by folder and name
  for (const SourceFile& file : files) {
    const std::string folder = file.path.substr(0, file.path.rfind('/') + 1);
    for (const TopLevelItem& item : TopLevelItems(file.text)) {
      if (const std::string name = OwningClass(item.head); !name.empty()) sizes[folder + name] += item.lines;
    }
  }
  std::vector<Finding> findings;
  for (const auto& [name, lines] : sizes) {
    if (lines <= lines_max || name == kExemptClass) continue;
    findings.push_back({name, 0,
                        "the class has " + std::to_string(lines) + " lines (limit " + std::to_string(lines_max) +
                            "); move a responsibility into a class of its own"});
  }
  return findings;
}

}  // namespace synod::lint
