// The checks of the Python tests, on bad samples and on good ones that resemble them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string ImportFindings(const std::string& path, const std::string& text) {
  return ToString(CheckTestImports({{path, text},
                                    {"tests/security/a.py", ""},
                                    {"tests/console/a.py", ""},
                                    {"tests/harness/a.py", ""},
                                    {"tests/support/a.py", ""}}));
}

TEST(TestImports, EveryWayToImportAnotherAreaIsFound) {
  for (const std::string line :
       {"from tests.security.a import b", "from tests.security import a", "import tests.security.a as a",
        "import os, tests.security.a", "    from tests.security import a", "from tests import BIN, security",
        "from tests import (\n    BIN,  # (a path)\n    security,\n)",
        "A = importlib.import_module(\"tests.security.a\")"}) {
    EXPECT_THAT(ImportFindings("tests/console/b.py", "import os\n" + line + "\n"),
                StartsWith("tests/console/b.py:2: imports from tests/security;"))
        << line;
  }
  EXPECT_THAT(ImportFindings("tests/console/b.py", "from ..security import a\n"), HasSubstr("relative import"));
}

TEST(TestImports, SharedCodeAndScriptsImportNoArea) {
  for (const std::string path :
       {"tests/harness/b.py", "tests/support/b.py", "tests/__init__.py", "tests/vm/b.py", "scripts/bench/b.py"}) {
    EXPECT_THAT(ImportFindings(path, "from tests.console import a\n"), HasSubstr("imports from tests/console")) << path;
  }
}

TEST(TestImports, AnAreaImportsItselfAndSharedCode) {
  EXPECT_EQ(ImportFindings("tests/console/pages/b.py",
                           "from tests import ROOT, module_command\nfrom tests.console import a\n"
                           "from tests.harness import security\nimport tests.support.a  # not tests.security\n"
                           "run(module_command(\"tests.security.import_test\"))\n"),
            "");
}

constexpr char kWithPytest[] = "if __name__ == \"__main__\":\n    sys.exit(run_pytest(__file__))\n";
constexpr char kWithoutPytest[] = "import pytest\nsys.exit(main(\"a\", [one]))\n";

std::string SuiteFindings(const std::string& list, const std::vector<SourceFile>& files) {
  return ToString(CheckSuitesUsePytest({"list.txt", list}, files));
}

TEST(PythonSuites, OnlyListedOnesGoWithoutPytest) {
  const std::vector<SourceFile> files = {{"tests/a/new_test.py", kWithPytest},
                                         {"tests/a/old_test.py", kWithoutPytest},
                                         {"tests/a/support.py", kWithoutPytest}};
  EXPECT_EQ(SuiteFindings("# A comment.\ntests/a/old_test.py\n", files), "");
  EXPECT_THAT(SuiteFindings("", files), StartsWith("tests/a/old_test.py:0: a new suite must use pytest"));
}

TEST(PythonSuites, ARegisteredScriptIsOneWhateverItsName) {
  EXPECT_THAT(SuiteFindings("", {{"tests/a/CMakeLists.txt", "synod_script_test(a COMMAND b/run.py)\n"},
                                 {"tests/a/b/run.py", kWithoutPytest}}),
              StartsWith("tests/a/b/run.py:0: a new suite must use pytest"));
}

TEST(PythonSuites, TheListNamesNoneThatIsGoneOrConverted) {
  EXPECT_THAT(SuiteFindings("tests/a/old_test.py\n", {}), StartsWith("list.txt:1: tests/a/old_test.py is gone"));
  EXPECT_THAT(SuiteFindings("tests/a/old_test.py\n", {{"tests/a/old_test.py", kWithPytest}}),
              StartsWith("list.txt:1: tests/a/old_test.py is gone or uses pytest"));
}

}  // namespace
}  // namespace synod::lint
