// The tour of docs/tutorial.md, and the scripts it names, work as printed.
#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "tests/support/places.h"

namespace synod {
namespace {

// Runs a command line; what it printed, and its wait status.
std::string Output(const std::string& command, int* status) {
  std::string out;
  FILE* pipe = popen((command + " 2>&1").c_str(), "r");
  std::array<char, 4096> buffer;
  for (size_t n; (n = fread(buffer.data(), 1, buffer.size(), pipe)) > 0;) out.append(buffer.data(), n);
  *status = pclose(pipe);
  return out;
}

std::string Tour(const std::string& page) { return "'" + SourcePath("scripts/tour.sh") + "' '" + page + "'"; }

TEST(Readme, TourWorksAsPrinted) {
  setenv("SYNOD_BIN_DIR", BinaryDirectory().c_str(), 1);
  int status = 0;
  for (const char* page : {"docs/tutorial.md", "README.md"}) {
    const std::string out = Output(Tour(SourcePath(page)), &status);
    EXPECT_EQ(status, 0) << out;
  }
}

TEST(Readme, TourFailsWhenSomethingElseIsPrinted) {
  setenv("SYNOD_BIN_DIR", BinaryDirectory().c_str(), 1);
  // A tour that fails keeps its cluster's data in TMPDIR.
  std::string scratch = ::testing::TempDir() + "/synod-tour-test-XXXXXX";
  ASSERT_NE(mkdtemp(scratch.data()), nullptr);
  const std::string readme = scratch + "/other.md";
  FILE* file = fopen(readme.c_str(), "w");
  ASSERT_NE(file, nullptr);
  fputs("## A tour\n\n```console\n$ echo a\na\n$ echo b\nnot b\n$ echo c\nc\n$ echo d\nd\n$ echo e\ne\n```\n", file);
  fclose(file);
  int status = 0;
  const std::string out = Output("TMPDIR='" + scratch + "' " + Tour(readme), &status);
  std::filesystem::remove_all(scratch);
  EXPECT_NE(status, 0) << out;
  EXPECT_NE(out.find("not b"), std::string::npos) << out;
}

}  // namespace
}  // namespace synod
