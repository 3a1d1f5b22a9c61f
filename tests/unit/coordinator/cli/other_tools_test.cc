// Command lines written for kcat, rpk, etcdctl and Kafka's tools, and misspelled ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "coordinator/cli/arguments.h"
#include "tests/unit/coordinator/cli/cli_fixture.h"

namespace synod::cli {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// The line as the parser gets it, or "error: " and the message.
std::string InOurSpelling(const std::string& line) {
  std::stringstream unused;
  Environment env(Settings(), {unused, unused, unused});
  env.add_broker_verbs = AddBrokerVerbs;
  CLI::App app("", "");
  synod::cli::Run run;
  DefineShellLine(app, env, run);
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  const auto arguments = ProtectArguments(app, words);
  if (!arguments.ok()) return absl::StrCat("error: ", arguments.status().message());
  std::string text = absl::StrJoin(arguments->for_parser.rbegin(), arguments->for_parser.rend(), " ");
  std::erase(text, '\0');
  return text;
}

TEST(OtherTools, OptionsThatMeanTheSameAreTranslated) {
  for (const auto& [theirs, ours] : std::vector<std::pair<std::string, std::string>>{
           {"-b h:1 -C -t t -o -5 -c1 -eqJ", "--brokers h:1 consume t --from -5 --count 1 -e --json"},
           {"-Pt t -K:", "produce t -K :"},
           {"consume t -G g -n 2", "consume t --group g --count 2"},
           {"consume --topic=t --from-beginning --max-messages 3", "consume t --from beginning --count 3"},
           {"produce --broker-list h:1 --topic t --compression-codec lz4", "produce --brokers h:1 t --compression lz4"},
           {"topic --bootstrap-server h:1 --list", "topic --brokers h:1 list"},
           {"topic --create --topic t --replicas 3 --if-not-exists",
            "topic create t --replication-factor 3 --if-absent"},
           {"topic delete t --if-exists", "topic delete t --if-there"},
           {"group --describe --group g --members", "group describe g"},
           {"group --reset-offsets --group g --topic t --to-latest", "group reset-offsets g --topic t --to-latest"},
           {"--endpoints=h:1 get /a --print-value-only", "--servers h:1 get /a"},
           {"deleteall /a -b 5", "deleteall /a -b 5"}})
    EXPECT_EQ(InOurSpelling(theirs), ours);
}

TEST(OtherTools, TheRestIsAnsweredWithOurSpelling) {
  for (const auto& [theirs, advice] : std::vector<std::pair<std::string, std::string>>{
           {"consume t --property print.key=true", "-K SEPARATOR"},
           {"consume t -X sasl.username=a", "--command-config FILE"},
           {"consume t --topic u", "name one topic"},
           {"consume -t", "-t needs a value"},
           {"consume t -o", "-o needs a value"},
           {"consume t --from-beginning=false", "takes no value"},
           {"-P -t t file.txt", "`synod produce TOPIC < FILE`"},
           {"-L", "`synod broker list`"},
           {"topic consume t", "`synod consume TOPIC`"},
           {"topic --topic t --describe", "`synod topic describe TOPIC`"},
           {"group reset-offsets g --to-latest --dry-run --execute", "nothing is changed without --execute"},
           {"get /a --prefix", "`synod ls -R PATH`"},
           {"get /a -w json", "--json"},
           {"put /a b", "`synod create -p --or-set PATH DATA`"},
           {"user add a --password b", "--password-file FILE"},
           {"import --zookeeper h:1", "unknown option --zookeeper"},
           {"member list", "`synod ensemble members`"},
           {"topic create t --partition 3", "did you mean --partitions?"},
           {"get /a -json", "did you mean --json?"},
           {"topics list", "did you mean `topic`?"}})
    EXPECT_THAT(InOurSpelling(theirs), AllOf(StartsWith("error: "), HasSubstr(advice))) << theirs;
}

TEST(OtherTools, TwoDashesAreAdvisedOnlyWhereDataIsExpected) {
  for (const char* line : {"set /a -x", "create /a --x", "produce t -bad", "produce t one -x"})
    EXPECT_THAT(InOurSpelling(line), HasSubstr("put -- before")) << line;
  for (const char* line : {"consume t -x", "topic list --x", "set /a data -x", "set -x", "produce -t t -x", "-x"})
    EXPECT_THAT(InOurSpelling(line), AllOf(HasSubstr("unknown option"), Not(HasSubstr("put -- before")))) << line;
}

TEST(OtherTools, ARefusalDoesNotRepeatAPassword) {
  for (const char* line : {"get /a --user=me:hidden", "get /a -ume:hidden", "produce t -Xsasl.password=hidden"})
    EXPECT_THAT(InOurSpelling(line), AllOf(HasSubstr("unknown option"), Not(HasSubstr("hidden")))) << line;
}

using OtherToolAdviceTest = CliTest;

TEST_F(OtherToolAdviceTest, TheAdviceForPutCreatesOrReplaces) {
  for (const std::string data : {"first", "second"}) {
    ASSERT_EQ(Synod({"create", "-p", "--or-set", "/a/b", data}), 0) << err_;
    EXPECT_EQ(Synod({"--endpoints", List(), "get", "/a/b", "--print-value-only"}), 0) << err_;
    EXPECT_EQ(out_, data + "\n");
  }
}

}  // namespace
}  // namespace synod::cli
