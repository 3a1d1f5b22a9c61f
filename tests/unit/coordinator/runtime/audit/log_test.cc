// A17. tests/security/audit_test.py has the cases that need a server.
#include "coordinator/runtime/audit/log.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <iterator>
#include <thread>

#include "coordinator/runtime/audit/line.h"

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

}  // namespace
}  // namespace synod::audit
