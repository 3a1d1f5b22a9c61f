// The process's log.
#include "coordinator/base/log.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <string>

#include "coordinator/base/log_control.h"

namespace synod {
namespace {

// The log's file is a pipe that is full and that nobody reads.
[[noreturn]] void LogIntoAFullPipe() {
  alarm(60);  // who is held up ends by this
  int ends[2];
  if (pipe2(ends, O_NONBLOCK) != 0) _exit(2);
  const char block[4096] = {};
  while (write(ends[1], block, sizeof block) > 0) continue;
  fcntl(ends[1], F_SETFL, 0);
  InitLogging("info", "/dev/fd/" + std::to_string(ends[1]));
  for (int line = 0; line < 100'000; ++line) {
    SLOG_INFO("line {}", line);
    if (line % 1000 == 0) SetLogPrefix("1F t" + std::to_string(line));
  }
  _exit(0);
}

TEST(LogDeathTest, AFullPipeHoldsUpNobody) {  // R58 (etcd#22214)
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(LogIntoAFullPipe(), testing::ExitedWithCode(0), "");
}

[[noreturn]] void LogAClientsText() {
  InitLogging("info", "");
  SetLogPrefix("2L t7");
  SLOG_WARN("group {} joined", "a\nb\x1b[2J\xff");
  spdlog::shutdown();
  _exit(0);
}

TEST(LogDeathTest, OneEventIsOneLine) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(LogAClientsText(), testing::ExitedWithCode(0),
              testing::HasSubstr(" 2L t7 warning group a\\nb\\x1b[2J\\xff joined\n"));
}

[[noreturn]] void LogJson() {
  SetLogFormat(LogFormat::kJson);
  InitLogging("info", "");
  SetLogPrefix("2L t7");
  SLOG_WARN("group {} joined", "\"a\\\n\xff\xc3\xa9%v");
  spdlog::shutdown();
  _exit(0);
}

TEST(LogDeathTest, AJsonLineIsValidWhateverAClientSent) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(LogJson(), testing::ExitedWithCode(0),
              testing::AllOf(testing::ContainsRegex(R"(^\{"time":"[-0-9]{10}T[:0-9]{8}\.[0-9]{3}Z","level")"),
                             testing::EndsWith(R"("level":"warn","node":"2L t7","message":"group \"a\\\\n\\xff)"
                                               "\xc3\xa9%v joined\"}\n")));
}

// Sends the log into a pipe and returns the end to read from.
int LogIntoAPipe() {
  alarm(60);  // ends a test whose line never arrives
  int ends[2];
  if (pipe(ends) != 0) _exit(2);
  InitLogging("info", "/dev/fd/" + std::to_string(ends[1]));
  return ends[0];
}

std::string ReadLogUntil(int pipe_end, const std::string& wanted) {
  std::string text;
  char block[1 << 16];
  while (text.find(wanted) == std::string::npos) {
    const ssize_t size = read(pipe_end, block, sizeof block);
    if (size <= 0) _exit(2);
    text.append(block, static_cast<size_t>(size));
  }
  return text;
}

[[noreturn]] void EnableDebugLines() {
  const int log = LogIntoAPipe();
  SLOG_DEBUG("hidden");
  if (SetLogLevel("loud") || !SetLogLevel("debug") || GetLogLevel() != "debug") _exit(3);
  SLOG_DEBUG("shown");
  _exit(ReadLogUntil(log, "debug shown\n").find("hidden") == std::string::npos ? 0 : 4);
}

TEST(LogDeathTest, DebugLinesAreWrittenAndFlushedOnceEnabled) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(EnableDebugLines(), testing::ExitedWithCode(0), "");
}

[[noreturn]] void ChangeThePrefixOfABlockedLog() {
  const int log = LogIntoAPipe();
  SetLogPrefix("1L t3");
  SLOG_INFO("{}", std::string(1 << 20, 'x'));  // more than the pipe holds
  SLOG_INFO("stepping down");
  SetLogPrefix("1F t4");
  _exit(ReadLogUntil(log, "stepping down").find("1L t3 info stepping down") != std::string::npos ? 0 : 3);
}

TEST(LogDeathTest, AQueuedLineKeepsItsPrefix) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(ChangeThePrefixOfABlockedLog(), testing::ExitedWithCode(0), "");
}

[[noreturn]] void OverflowTheQueue() {
  const int log = LogIntoAPipe();
  // More than the pipe and the queue hold together.
  const std::string line(200, 'x');
  for (int i = 0; i < 15'000; ++i) SLOG_INFO("{}", line);
  ReadLogUntil(log, " log lines because the log output could not keep up");
  _exit(0);
}

TEST(LogDeathTest, DroppedLinesAreReported) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(OverflowTheQueue(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace synod
