// The program as a child process: what it says to who mistypes something.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdio.h>
#include <sys/wait.h>

#include <array>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/support/places.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::broker::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

struct Ended {
  int code = -1;
  std::string output;  // of both streams
};
Ended RunProgram(const std::string& arguments) {
  Ended ended;
  FILE* pipe = popen(absl::StrCat(BinaryDirectory(), "/synod-broker ", arguments, " 2>&1").c_str(), "r");
  std::array<char, 4096> buffer{};
  while (size_t n = fread(buffer.data(), 1, buffer.size(), pipe)) ended.output.append(buffer.data(), n);
  const int status = pclose(pipe);
  if (WIFEXITED(status)) ended.code = WEXITSTATUS(status);
  return ended;
}

class ProgramTest : public ::testing::Test {
 protected:
  std::string Write(const std::string& text) {
    const std::string path = directory_.path() + "/server.properties";
    std::ofstream(path) << text;
    return path;
  }
  synod::server::testing::TempDirectory directory_;
};

TEST_F(ProgramTest, WrongUsageIsTwo) {
  for (const char* words : {"", "--standalone", "a b", "a --override", "--verify"}) {
    const Ended ended = RunProgram(words);
    EXPECT_EQ(ended.code, 2) << words;
    EXPECT_THAT(ended.output, HasSubstr("\nusage: synod-broker FILE")) << words;
  }
  EXPECT_THAT(RunProgram("--version").output, StartsWith("synod-broker 0."));
  EXPECT_EQ(RunProgram("--help").code, 0);
}

TEST_F(ProgramTest, VerifyShowsWhatIsInForce) {
  const std::string path = Write("broker.id=1\nlog.dirs=/data\nzookeeper.connect=a:2181\nbackground.threads=8\n");
  const Ended good =
      RunProgram(absl::StrCat("--verify ", path, " --override broker.rack=[a,b] --override num.partitions=3"));
  EXPECT_EQ(good.code, 0) << good.output;
  EXPECT_THAT(good.output,
              AllOf(HasSubstr("warning: line 4: background.threads=8: no effect"), HasSubstr("\nnum.partitions=3\n"),
                    HasSubstr("\nbroker.rack=[a,b]\n"), HasSubstr("advertised: PLAINTEXT://127.0.0.1:9092\n")));
  const Ended bad = RunProgram(absl::StrCat("--verify ", path, " --override num.partitions=0"));
  EXPECT_EQ(bad.code, 1);
  EXPECT_THAT(bad.output,
              StartsWith(absl::StrCat("synod-broker: ", path, ": --override num.partitions=0: must be between 1")));
}

TEST_F(ProgramTest, AFailedStartEndsWithOneLine) {
  EXPECT_EQ(RunProgram("/no/such/file").output,
            "synod-broker: /no/such/file: cannot be read: No such file or directory\n");
  synod::server::testing::Port closed;
  const std::string path = Write(absl::StrCat("broker.id=1\nlog.dirs=", directory_.path(),
                                              "/data\nzookeeper.connect=127.0.0.1:", closed.number(),
                                              "\nzookeeper.connection.timeout.ms=200\nsynod.admin.port=0\n",
                                              "listeners=PLAINTEXT://127.0.0.1:0\nsynod.messages.level=error\n"));
  const Ended ended = RunProgram(path);
  EXPECT_EQ(ended.code, 1);
  EXPECT_THAT(ended.output,
              AllOf(StartsWith("synod-broker: the ensemble at 127.0.0.1:"), HasSubstr("zookeeper.connect")));
}

}  // namespace
}  // namespace synod::broker::server
