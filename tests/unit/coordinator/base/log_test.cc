// The process's log.
#include "coordinator/base/log.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <string>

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
  for (int line = 0; line < 100'000; ++line) SLOG_INFO("line {}", line);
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

}  // namespace
}  // namespace synod
