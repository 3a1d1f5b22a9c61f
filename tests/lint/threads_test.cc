// CheckThreadsAreSanitized on samples.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

std::string ThreadFindings(const std::vector<SourceFile>& files) {
  const DependencyTable table = {{"coordinator/net", {"coordinator_net"}},
                                 {"coordinator/net/inner", {"coordinator_inner"}},
                                 {"broker/net", {"broker_net"}},
                                 {"broker/server", {"broker_server"}}};
  return ToString(CheckThreadsAreSanitized(table, files,
                                           "set(tsan_libraries base\n  net)\n"
                                           "# set(tsan_libraries inner)\n"
                                           "set(tsan_long_libraries broker_server)\n"
                                           "set(slow_libraries broker_net)\n"));
}

TEST(Threads, ALibraryOfEitherListWithUnitTestsPasses) {
  EXPECT_EQ(ThreadFindings({{"coordinator/net/part/a.h", "std::thread thread_;"},
                            {"tests/unit/coordinator/net/a_test.cc", ""},
                            {"broker/server/a.h", "std::thread thread_;"},
                            {"tests/unit/broker/server/a_test.cc", ""}}),
            "");
}

TEST(Threads, EveryWayToStartOneNeedsALineInTheLists) {
  for (const char* code : {"std::vector<std::thread> all;", "std::jthread one(f);", "std::async(f);",
                           "pthread_create(&t, 0, f, 0);", "process::WorkerThread worker;"}) {
    EXPECT_THAT(ThreadFindings({{"broker/net/a.cc", code}, {"tests/unit/broker/net/a_test.cc", ""}}),
                ::testing::HasSubstr("add broker_net to tsan_libraries"))
        << code;
  }
  EXPECT_THAT(ThreadFindings({{"coordinator/net/inner/a.cc", "std::thread thread_;"}}),
              ::testing::HasSubstr("add inner to tsan_libraries"));
}

TEST(Threads, AListedLibraryNeedsTestsOfItsOwn) {
  EXPECT_THAT(ThreadFindings({{"coordinator/net/a.h", "std::thread thread_;"},
                              {"tests/unit/coordinator/net/fixture.h", ""},
                              {"tests/unit/coordinator/net/inner/a_test.cc", ""}}),
              ::testing::HasSubstr("add a test that runs it to tests/unit/coordinator/net"));
}

TEST(Threads, WhatOnlyMentionsThemPasses) {
  EXPECT_EQ(ThreadFindings({{"broker/net/a.cc", "// std::thread\nstd::thread::id id = std::this_thread::get_id();"},
                            {"tests/support/a.h", "std::thread thread_;"}}),
            "");
}

}  // namespace
}  // namespace synod::lint
