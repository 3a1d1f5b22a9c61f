// The judges of the campaign find what they are there to find.
#include "tests/chaos/campaign/judges.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace synod::testing {
namespace {

using ::testing::HasSubstr;

TEST(JudgeElements, AcceptsUnknownOnesThereOrNot) {
  EXPECT_EQ(JudgeElements({.acknowledged = {"a", "b"}, .unknown = {"c", "d"}, .there = {"b", "c", "a"}}), "");
}
TEST(JudgeElements, FindsALostOne) {
  EXPECT_THAT(JudgeElements({.acknowledged = {"a", "b"}, .unknown = {}, .there = {"b"}}), HasSubstr("a is gone"));
}
TEST(JudgeElements, FindsOneThatWasAddedTwice) {
  EXPECT_THAT(JudgeElements({.acknowledged = {}, .unknown = {"a"}, .there = {"a", "a"}}), HasSubstr("2 times"));
}
TEST(JudgeElements, FindsOneThatWasRefused) {
  EXPECT_THAT(JudgeElements({.acknowledged = {}, .unknown = {}, .there = {"a"}}), HasSubstr("refused"));
}

TEST(JudgeEras, AllowsLossOnlyAfterTheBackupAndNoRepeatedNumber) {
  const auto judge = [](const EraWrite& last) {
    return JudgeEras({{0, "1", 10, 5, false}, {0, "2", 20, 6, true}, last}, {{"1", 10}, {"3", 30}});
  };
  EXPECT_EQ(judge({1, "3", 30, 7, false}), "");
  EXPECT_THAT(judge({1, "4", 40, 7, false}), HasSubstr("is lost"));
  EXPECT_THAT(judge({1, "2", 30, 7, false}), HasSubstr("sequence number"));
  EXPECT_THAT(judge({1, "3", 20, 7, false}), HasSubstr("zxid"));
  EXPECT_THAT(judge({1, "3", 30, 6, false}), HasSubstr("session id"));
}

TEST(JudgeTenures, AcceptsOneAfterTheOther) {
  EXPECT_EQ(JudgeTenures({{.token = 9, .from = 30, .until = 40}, {.token = 5, .from = 10, .until = 29}}), "");
}
TEST(JudgeTenures, FindsTwoAtOneTime) {
  EXPECT_THAT(JudgeTenures({{.token = 5, .from = 10, .until = 30}, {.token = 9, .from = 30, .until = 40}}),
              HasSubstr("two held the lock"));
}
TEST(JudgeTenures, FindsATokenThatDidNotRise) {
  EXPECT_THAT(JudgeTenures({{.token = 5, .from = 10, .until = 20}, {.token = 5, .from = 30, .until = 40}}),
              HasSubstr("did not rise"));
}

// One list, on which the calls given are made one after the other.
std::string JudgeList(std::vector<ListCall> calls, const std::string& in_the_end) {
  int64_t now = 0;
  for (ListCall& call : calls) {
    call.list = "/l";
    call.invoked = ++now;
    if (call.returned != ListCall::kNever) call.returned = ++now;
  }
  return JudgeLists(calls, {{"/l", in_the_end}});
}
ListCall ReadList(const std::string& elements) { return {"", false, elements, 0, 0}; }
ListCall Appended(const std::string& element) { return {"", true, element, 0, 0}; }
ListCall PerhapsAppended(const std::string& element) { return {"", true, element, 0, ListCall::kNever}; }

TEST(JudgeLists, AcceptsUnknownOnesThereOrNot) {
  const std::vector<ListCall> calls = {ReadList(""),   Appended("a "),     PerhapsAppended("b "), ReadList("a "),
                                       Appended("c "), ReadList("a b c "), PerhapsAppended("d "), ReadList("a b c ")};
  EXPECT_EQ(JudgeList(calls, "a b c "), "");
}
TEST(JudgeLists, AcceptsCallsAtOneTimeInAnyOrder) {
  EXPECT_EQ(
      JudgeLists(
          {{"/l", true, "a ", 1, 10}, {"/l", true, "b ", 2, 9}, {"/l", false, "b ", 3, 8}, {"/l", false, "", 4, 7}},
          {{"/l", "b a "}}),
      "");
}
TEST(JudgeLists, FindsALostElement) {
  EXPECT_THAT(JudgeList({Appended("a "), Appended("b ")}, "b "), HasSubstr("a is gone"));
  EXPECT_THAT(JudgeLists({{"/l", true, "a ", 1, 2}}, {}), HasSubstr("a is gone"));
}
TEST(JudgeLists, FindsOneThatIsThereTwice) {
  EXPECT_THAT(JudgeList({PerhapsAppended("a ")}, "a a "), HasSubstr("a is there twice"));
}
TEST(JudgeLists, FindsOneThatWasRefused) { EXPECT_THAT(JudgeList({ReadList("")}, "a "), HasSubstr("refused")); }
TEST(JudgeLists, FindsWhatWasReadAndIsAnotherNow) {
  const std::vector<ListCall> calls = {PerhapsAppended("a "), PerhapsAppended("b "), ReadList("b ")};
  EXPECT_THAT(JudgeList(calls, "a b "), HasSubstr("read and gone: b"));
  EXPECT_THAT(JudgeList(calls, ""), HasSubstr("read and gone: b"));
}
TEST(JudgeLists, FindsAListThatShrankForAReader) {
  EXPECT_THAT(JudgeList({PerhapsAppended("a "), ReadList("a "), ReadList("")}, "a "),
              HasSubstr("a read that began at 4"));
}
TEST(JudgeLists, FindsAReadWithoutWhatWasAcknowledgedBefore) {
  EXPECT_THAT(JudgeList({Appended("a "), ReadList("")}, "a "), HasSubstr("a read that began at 3"));
}
TEST(JudgeLists, FindsAnElementThatWasReadBeforeItsAppendBegan) {
  EXPECT_THAT(JudgeList({ReadList("a "), Appended("a ")}, "a "), HasSubstr("an append that began at 3"));
  EXPECT_THAT(JudgeList({ReadList("a "), PerhapsAppended("a ")}, "a "), HasSubstr("an append that began at 3"));
}
TEST(JudgeLists, FindsAppendsInTheWrongOrder) {
  EXPECT_THAT(JudgeList({Appended("a "), Appended("b ")}, "b a "), HasSubstr("an append that began at 3"));
}

QueueTake Took(const std::string& item, int64_t claim, QueueTake::Completed completed = QueueTake::kYes) {
  return {.taker = 1, .item = item, .claim = claim, .completed = completed};
}
QueueTake AnotherTook(const std::string& item, int64_t claim, QueueTake::Completed completed) {
  return {.taker = 2, .item = item, .claim = claim, .completed = completed};
}

TEST(JudgeQueue, AcceptsWhatIsLeftOrWasPerhapsCompleted) {
  const QueueSeen seen{.put = {"1.0", "1.1", "1.2"},
                       .unknown = {"2.0", "2.1"},
                       .takes = {Took("1.0", 5), Took("1.1", 6, QueueTake::kPerhaps), Took("2.1", 7)},
                       .left = {"1.2"}};
  EXPECT_EQ(JudgeQueue(seen), "");
}
TEST(JudgeQueue, FindsALostItem) {
  EXPECT_THAT(JudgeQueue({.put = {"1.0"}}), HasSubstr("1.0 is gone"));
  EXPECT_THAT(JudgeQueue({.put = {"1.0"}, .takes = {Took("1.0", 5, QueueTake::kNo)}}), HasSubstr("1.0 is gone"));
}
TEST(JudgeQueue, FindsOneThatWasCompletedTwiceOrIsStillThere) {
  EXPECT_THAT(JudgeQueue({.put = {"1.0"}, .takes = {Took("1.0", 5), Took("1.0", 6)}}), HasSubstr("completed 2 times"));
  EXPECT_THAT(JudgeQueue({.put = {"1.0"}, .takes = {Took("1.0", 5)}, .left = {"1.0"}}), HasSubstr("left 1 times"));
  EXPECT_THAT(JudgeQueue({.put = {"1.0"}, .left = {"1.0", "1.0"}}), HasSubstr("left 2 times"));
}
TEST(JudgeQueue, FindsOneThatIsGivenAwayAfterItsEnd) {
  const QueueSeen seen{.put = {"1.0"}, .takes = {Took("1.0", 5), AnotherTook("1.0", 6, QueueTake::kNo)}};
  EXPECT_THAT(JudgeQueue(seen), HasSubstr("after it was completed"));
}
TEST(JudgeQueue, FindsOneThatWasRefused) { EXPECT_THAT(JudgeQueue({.left = {"1.0"}}), HasSubstr("never put")); }
TEST(JudgeQueue, FindsItemsInTheWrongOrder) {
  QueueSeen seen{.put = {"1.9", "1.10"}, .takes = {Took("1.10", 5), Took("1.9", 6)}};
  EXPECT_THAT(JudgeQueue(seen), HasSubstr("one is 1.9"));
  seen.failed_takes = 1;  // which may have had it meanwhile
  EXPECT_EQ(JudgeQueue(seen), "");
}
TEST(JudgeQueue, AcceptsALateItemThatSomebodyElseHad) {
  const QueueSeen seen{.put = {"1.9", "1.10"},
                       .takes = {AnotherTook("1.9", 4, QueueTake::kNo), Took("1.10", 5), Took("1.9", 6)}};
  EXPECT_EQ(JudgeQueue(seen), "");
}

constexpr MessagePlace kFirst{0, 0}, kSecond{0, 1};

TEST(JudgeMessages, AcceptsAConsumerThatIsBehind) {
  const MessagesRead log{.messages = {{kFirst, {"a"}}, {kSecond, {"b"}}}, .trouble = ""};
  const MessagesRead behind{.messages = {{kFirst, {"a"}}}, .trouble = ""};
  EXPECT_EQ(JudgeMessages({{kSecond, "b"}}, log, behind), "");
}
TEST(JudgeMessages, FindsALostOne) {
  const MessagesRead log{.messages = {{kFirst, {"a"}}}, .trouble = ""};
  EXPECT_THAT(JudgeMessages({{kSecond, "b"}}, log, {}), HasSubstr("b is gone"));
  EXPECT_THAT(JudgeMessages({{kFirst, "b"}}, log, {}), HasSubstr("holds a, not b"));
}
TEST(JudgeMessages, FindsWhatWasReadAndIsAnotherNow) {
  const MessagesRead log{.messages = {{kFirst, {"a"}}}, .trouble = ""};
  EXPECT_THAT(JudgeMessages({}, log, {.messages = {{kFirst, {"b"}}}, .trouble = ""}), HasSubstr("not there now"));
}
TEST(JudgeMessages, FindsWhatTwoConsumersReadDifferently) {
  const MessagesRead log{.messages = {{kFirst, {"a"}}, {kSecond, {"b"}}}, .trouble = ""};
  MessagesRead meanwhile{.messages = {{kFirst, {"a"}}}, .trouble = ""};
  meanwhile.Merge(log);
  EXPECT_EQ(JudgeMessages({}, log, meanwhile), "");
  meanwhile.Merge({.messages = {{kFirst, {"c"}}}, .trouble = ""});
  EXPECT_THAT(JudgeMessages({}, log, meanwhile), HasSubstr("2 times: a, c"));
}
TEST(JudgeMessages, FindsGapsAndRepetitions) {
  EXPECT_THAT(JudgeMessages({}, {.messages = {{kSecond, {"b"}}}, .trouble = ""}, {}), HasSubstr("nothing before"));
  EXPECT_THAT(JudgeMessages({}, {.messages = {{kFirst, {"a", "a"}}}, .trouble = ""}, {}), HasSubstr("2 times"));
}

TEST(JudgeCopy, AcceptsACommitWhoseAnswerWasLost) { EXPECT_EQ(JudgeCopy({{"0", "1"}, 2, 1}), ""); }
TEST(JudgeCopy, FindsRepeatedMissingAndAbortedInputs) {
  EXPECT_THAT(JudgeCopy({{"0", "0"}, 2, 2}), HasSubstr("0 in place of input 1"));
  EXPECT_THAT(JudgeCopy({{"0", "2"}, 2, 2}), HasSubstr("2 in place of input 1"));
  EXPECT_THAT(JudgeCopy({{"0", "aborted"}, 1, 1}), HasSubstr("aborted in place"));
}
TEST(JudgeCopy, FindsTornAndLostCommits) {
  EXPECT_THAT(JudgeCopy({{"0"}, 2, 1}), HasSubstr("offset is 2"));
  EXPECT_THAT(JudgeCopy({{"0"}, 0, 0}), HasSubstr("offset is 0"));
  EXPECT_THAT(JudgeCopy({{"0"}, 1, 2}), HasSubstr("is lost"));
}

}  // namespace
}  // namespace synod::testing
