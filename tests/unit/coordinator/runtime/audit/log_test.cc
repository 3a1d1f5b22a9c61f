// A17. tests/security/audit_test.py has the cases that need a server.
#include "coordinator/runtime/audit/log.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <thread>

#include "coordinator/runtime/audit/line.h"
#include "tests/support/on_threads.h"
#include "tests/support/temporary_file.h"

namespace synod::audit {
namespace {

TEST(AuditLine, IsValidJsonForAnyBytes) {
  EXPECT_EQ(
      FormatLine(absl::UnixEpoch(), "n", {.operation = "a\"\\\n\xff\xc3\xa9", .identities = {"x", ""}, .zxid = 31}),
      R"({"time":"1970-01-01T00:00:00.000Z","node":"n","operation":"a\"\\\u000a\ufffd)"
      "\xc3\xa9"
      R"(","result":"success","identities":["x",""],"zxid":"0x1f"})"
      "\n");
}

TEST(AuditLog, OnlySyncedLinesUseTheLastSpaceOfTheDataDisk) {
  const std::string path = ::testing::TempDir() + "audit-" + std::to_string(getpid());
  const auto log = Log::Open({.path = path, .data_directories = {::testing::TempDir()}, .keep_free_bytes = UINT64_MAX});
  ASSERT_TRUE(log.ok()) << log.status();
  (*log)->Write({.operation = "create"});
  while ((*log)->counters().dropped + (*log)->counters().written == 0) std::this_thread::yield();
  EXPECT_TRUE(WriteAndWait(log->get(), {.operation = "snapshot"}).ok());
  std::ifstream file(path);
  const std::string text(std::istreambuf_iterator<char>(file), {});
  EXPECT_EQ(text.find("create"), std::string::npos);
  EXPECT_NE(text.find("snapshot"), std::string::npos);
  EXPECT_NE(text.find(R"("linesDropped","result":"failure","detail":"1")"), std::string::npos);
  (*log)->Close();
  EXPECT_FALSE(WriteAndWait(log->get(), {.operation = "late"}).ok());
  std::remove(path.c_str());
}

TEST(AuditLog, TheLinesOfSeveralThreadsAreAllWritten) {
  const testing::TemporaryFile file("");
  const auto log = Log::Open({.path = file.path(), .sync_timeout = absl::Hours(1)});
  ASSERT_TRUE(log.ok()) << log.status();
  testing::OnThreads(4, [&](int thread) {
    (*log)->SetNode("server " + std::to_string(thread));
    for (int i = 0; i < 49; ++i) (*log)->Write({.operation = "create"});
    EXPECT_TRUE(WriteAndWait(log->get(), {.operation = "snapshot"}).ok());
  });
  EXPECT_EQ((*log)->counters().written, 200u);
  std::ifstream lines(file.path());
  EXPECT_EQ(std::count(std::istreambuf_iterator<char>(lines), {}, '\n'), 200);
}

}  // namespace
}  // namespace synod::audit
