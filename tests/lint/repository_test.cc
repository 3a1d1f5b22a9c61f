// The checks of lint.h, run over this repository.
#include "tests/lint/repository.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <regex>
#include <set>

#include "tests/lint/lint.h"
#include "tests/support/places.h"

namespace synod::lint {
namespace {

using ::testing::IsEmpty;

constexpr std::string_view kMutants = "tests/sim/mutants.txt";

const std::vector<SourceFile>& Code() {
  static const auto* const kFiles = [] {
    auto* files = new std::vector<SourceFile>(LoadTree(SourceDirectory(), "coordinator", {".cc", ".h"}));
    for (const std::string folder : {"broker", "tests"}) {
      const std::vector<SourceFile> more = LoadTree(SourceDirectory(), folder, {".cc", ".h"});
      files->insert(files->end(), more.begin(), more.end());
    }
    return files;
  }();
  return *kFiles;
}

std::set<std::string> AllPaths() {
  std::set<std::string> paths;
  for (const SourceFile& file : LoadTree(SourceDirectory(), "", {""})) paths.insert(file.path);
  return paths;
}

template <typename Check>
std::string FindingsIn(const std::vector<SourceFile>& files, Check check) {
  std::vector<Finding> all;
  for (const SourceFile& file : files) {
    const std::vector<Finding> found = check(file);
    all.insert(all.end(), found.begin(), found.end());
  }
  return ToString(all);
}

TEST(Repository, IsWhereTheTestLooks) { ASSERT_GT(Code().size(), 20u); }

TEST(Repository, IncludesFollowTheFloorPlan) {
  EXPECT_EQ(FindingsIn(Code(), [](const SourceFile& file) { return CheckFloors(Dependencies(), file); }), "");
}

TEST(Repository, FilesIncludeWhatTheyName) { EXPECT_EQ(ToString(CheckIncludes(Code())), ""); }

TEST(Repository, OnlyAdaptersTouchTheWorld) { EXPECT_EQ(FindingsIn(Code(), CheckBans), ""); }

TEST(Repository, ThreadsRunUnderTheThreadSanitizer) {
  std::vector<SourceFile> lists = LoadTree(SourceDirectory(), "tests", {"CMakeLists.txt"});
  std::erase_if(lists, [](const SourceFile& file) { return file.path != "tests/CMakeLists.txt"; });
  ASSERT_EQ(lists.size(), 1u);
  EXPECT_EQ(ToString(CheckThreadsAreSanitized(Dependencies(), Code(), lists[0].text)), "");
}

TEST(Repository, NothingFollowsHashOrder) {
  EXPECT_EQ(FindingsIn(Code(),
                       [](const SourceFile& file) {
                         const std::string header =
                             file.path.ends_with(".cc") ? file.path.substr(0, file.path.size() - 3) + ".h" : "";
                         const auto it = std::find_if(Code().begin(), Code().end(),
                                                      [&](const SourceFile& f) { return f.path == header; });
                         return CheckHashOrder(file,
                                               it == Code().end() ? std::string_view() : std::string_view(it->text));
                       }),
            "");
}

TEST(Repository, FilesAndLinesAreShort) { EXPECT_EQ(FindingsIn(Code(), CheckText), ""); }

TEST(Repository, ClassesAreSmall) { EXPECT_EQ(ToString(CheckClassSizes(Code(), 800)), ""); }

TEST(Repository, ScriptsAndProtosPromiseNothing) {
  for (const std::string folder : {"scripts", "proto", "docs"}) {
    EXPECT_EQ(FindingsIn(LoadTree(SourceDirectory(), folder, {".sh", ".py", ".proto", ".md"}), CheckText), "");
  }
}

TEST(Repository, EveryHeaderCompilesAlone) {
  // The others are compiled one by one by scripts/lint/headers.py.
  const std::set<std::string> paths = AllPaths();
  EXPECT_EQ(FindingsIn(Code(), [&](const SourceFile& file) { return CheckOwnHeaderFirst(file, paths); }), "");
}

TEST(Repository, TestsStepTheClock) { EXPECT_EQ(FindingsIn(Code(), CheckSleeps), ""); }

TEST(Repository, TestAreasDoNotImportEachOther) {
  std::vector<SourceFile> files = LoadTree(SourceDirectory(), "tests", {".py"});
  for (SourceFile& file : LoadTree(SourceDirectory(), "scripts", {".py"})) files.push_back(std::move(file));
  ASSERT_GT(files.size(), 100u);
  EXPECT_EQ(ToString(CheckTestImports(files)), "");
}

TEST(Repository, NewPythonSuitesUsePytest) {
  const std::vector<SourceFile> lists = LoadTree(SourceDirectory(), "tests/lint", {"suites_without_pytest.txt"});
  ASSERT_EQ(lists.size(), 1u);
  const std::vector<SourceFile> files = LoadTree(SourceDirectory(), "tests", {".py", "CMakeLists.txt"});
  EXPECT_EQ(ToString(CheckSuitesUsePytest(lists[0], files)), "");
}

TEST(Repository, EveryDocumentIsLinkedAndNoLinkIsDead) {
  std::vector<SourceFile> documents = LoadTree(SourceDirectory(), "docs", {".md"});
  for (const std::string folder : {"", "coordinator", "broker"}) {
    const std::string path = folder.empty() ? "README.md" : folder + "/README.md";
    for (SourceFile& file : LoadTree(SourceDirectory(), folder, {"README.md"})) {
      if (file.path == path) documents.push_back(std::move(file));
    }
  }
  EXPECT_EQ(ToString(CheckDocuments(documents, "README.md", AllPaths())), "");
}

// The lint names rules itself, support code tests nothing, and a mutant is no test of what it breaks.
std::vector<SourceFile> Tests() {
  std::vector<SourceFile> tests = LoadTree(SourceDirectory(), "tests", {".cc", ".h", ".txt"});
  std::erase_if(tests, [](const SourceFile& file) {
    return file.path.starts_with("tests/lint/") || file.path.starts_with("tests/support/") || file.path == kMutants;
  });
  return tests;
}

std::set<std::string> RulesCitedBy(const std::vector<SourceFile>& files) {
  std::set<std::string> cited;
  for (const SourceFile& file : files) cited.merge(CitedRules(file.text));
  return cited;
}

template <typename Value>
std::set<Value> Without(const std::set<Value>& all, const std::set<Value>& these) {
  std::set<Value> rest;
  std::set_difference(all.begin(), all.end(), these.begin(), these.end(), std::inserter(rest, rest.end()));
  return rest;
}

TEST(Repository, EveryRuleIsCitedByATestAndEveryCitedOneIsStated) {
  const std::vector<SourceFile> documents = LoadTree(SourceDirectory(), "docs", {"rules.md"});
  ASSERT_EQ(documents.size(), 1u);
  const std::set<std::string> stated = StatedRules(documents[0].text);
  EXPECT_GT(stated.size(), 40u);
  EXPECT_THAT(Without(stated, RulesCitedBy(Tests())), IsEmpty());
  std::vector<SourceFile> files = Code();
  std::erase_if(files, [](const SourceFile& file) { return file.path.starts_with("tests/lint/"); });
  EXPECT_THAT(Without(RulesCitedBy(files), stated), IsEmpty());
}

TEST(Repository, EveryMutantStillApplies) {
  const std::vector<SourceFile> lists = LoadTree(SourceDirectory(), "tests/sim", {"mutants.txt"});
  ASSERT_EQ(lists.size(), 1u);
  EXPECT_EQ(ToString(CheckMutants(lists[0], Code())), "");
}

TEST(Repository, EveryCounterexampleIsCitedByATest) {
  const std::regex definition(R"(\*\*(\d+)\. )"), mention(R"([Cc]ounterexample ?(\d+))");
  const auto numbers = [](const std::string& text, const std::regex& pattern, std::set<int>* out) {
    for (std::sregex_iterator it(text.begin(), text.end(), pattern), end; it != end; ++it)
      out->insert(std::stoi((*it)[1]));
  };
  std::set<int> defined, cited;
  for (const SourceFile& file : LoadTree(SourceDirectory(), "docs", {"rules.md"}))
    numbers(file.text, definition, &defined);
  for (const SourceFile& file : Tests()) numbers(file.text, mention, &cited);
  EXPECT_GT(defined.size(), 20u);
  EXPECT_THAT(Without(defined, cited), IsEmpty());
}

// Written as `Suite.Name`.
TEST(Repository, TestsThatDocumentsNameExist) {
  const std::regex definition(R"(TEST(?:_F|_P)?\(\s*(\w+),\s*(\w+)\))");
  const std::regex mention(R"(`([A-Z]\w+\.[A-Z]\w+)`)");
  std::set<std::string> defined;
  for (const SourceFile& file : Code()) {
    if (!file.path.starts_with("tests/")) continue;
    for (std::sregex_iterator it(file.text.begin(), file.text.end(), definition), end; it != end; ++it)
      defined.insert((*it)[1].str() + "." + (*it)[2].str());
  }
  int mentioned = 0;
  for (const SourceFile& file : LoadTree(SourceDirectory(), "docs", {"regressions.md"})) {
    for (std::sregex_iterator it(file.text.begin(), file.text.end(), mention), end; it != end; ++it, ++mentioned)
      EXPECT_EQ(defined.count((*it)[1].str()), 1u) << file.path << " names " << (*it)[1];
  }
  EXPECT_GT(mentioned, 20);
}

}  // namespace
}  // namespace synod::lint
