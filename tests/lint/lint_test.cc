// Each check fails on what it is there to find, and lets pass what only looks like it.
#include "tests/lint/lint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/lint/repository.h"

namespace synod::lint {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

std::vector<Finding> Floors(const std::string& path, const std::string& include) {
  return CheckFloors(Dependencies(), {path, "#include " + include + "\n"});
}

TEST(Floors, LowerNeverIncludesHigher) {
  EXPECT_THAT(Floors("coordinator/state/tree/a.cc", "\"coordinator/server/service/service.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/raft/consensus/core.cc", "\"coordinator/raft/interfaces/log_storage.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/raft/node/node.cc", "\"coordinator/raft/storage/hard_state.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/raft/node/node.cc", "\"coordinator/state/tree/data_tree.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/base/a.h", "\"coordinator/raft/consensus/types.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/client/client.cc", "\"coordinator/state/tree/stat.h\""), SizeIs(1));
}

TEST(Floors, WhatStandsOnTheLineIsAllowed) {
  EXPECT_THAT(Floors("coordinator/raft/node/node.cc", "\"coordinator/raft/consensus/core.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/raft/node/node.cc", "\"coordinator/base/ids.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/raft/node/node.cc", "\"coordinator/raft/node/proposals.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/server/server.cc", "\"coordinator/raft/storage/hard_state.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/cli/main.cc", "\"coordinator/client/client.h\""), IsEmpty());
}

TEST(Floors, FrontDoorsDoNotKnowEachOther) {
  EXPECT_THAT(Floors("coordinator/server/frontdoor/grpc/a.cc", "\"coordinator/server/frontdoor/admin/metrics.h\""),
              SizeIs(1));
}

TEST(Floors, OnlyTheTypesOfConsensusAreSeenByAdapters) {
  EXPECT_THAT(Floors("coordinator/raft/storage/a.cc", "\"coordinator/raft/consensus/types.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/raft/storage/a.cc", "\"coordinator/raft/consensus/core.h\""), SizeIs(1));
}

TEST(Floors, OnlyTwoFoldersOfTheBrokerKnowACoordinator) {
  EXPECT_THAT(Floors("broker/coordination/a.cc", "\"coordinator/client/client.h\""), IsEmpty());
  EXPECT_THAT(Floors("broker/replication/a.cc", "\"coordinator/client/client.h\""), SizeIs(1));
  EXPECT_THAT(Floors("broker/replication/a.cc", "\"broker/peers/peer_client.h\""), SizeIs(1));
  EXPECT_THAT(Floors("broker/server/a.cc", "\"broker/peers/peer_client.h\""), IsEmpty());
  EXPECT_THAT(Floors("broker/server/a.cc", "\"coordinator/server/server.h\""), SizeIs(1));
}

TEST(Floors, OnlyMainIncludesTheBrokersTools) {
  EXPECT_THAT(Floors("coordinator/cli/main.cc", "\"broker/tools/cli/commands.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/cli/cli.cc", "\"broker/tools/cli/commands.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/server/main.cc", "\"broker/log/disk_log.h\""), SizeIs(1));
}

TEST(Floors, ASubfolderWithoutALineBelongsToTheLibraryAroundIt) {
  EXPECT_THAT(Floors("coordinator/server/service/leader/a.cc", "\"coordinator/server/service/request.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/server/service/leader/a.cc", "\"coordinator/server/config/config.h\""), SizeIs(1));
}

TEST(Floors, AFolderWithoutALineIsABreach) { EXPECT_THAT(Floors("coordinator/misc/a.cc", "<vector>"), SizeIs(1)); }

TEST(Floors, ThirdPartyHeadersStayBehindTheirInterface) {
  EXPECT_THAT(Floors("coordinator/raft/node/a.cc", "<rocksdb/db.h>"), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/server/a.cc", "<rocksdb/db.h>"), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/raft/storage/a.cc", "<rocksdb/db.h>"), IsEmpty());
  EXPECT_THAT(Floors("coordinator/raft/transport/a.cc", "<grpcpp/grpcpp.h>"), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/server/service/a.cc", "\"synod/v1/coordination.pb.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/state/statemachine/a.cc", "\"synod/v1/coordination.grpc.pb.h\""), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/server/frontdoor/grpc/a.cc", "\"synod/v1/coordination.grpc.pb.h\""), IsEmpty());
  EXPECT_THAT(Floors("coordinator/server/service/a.cc", "<asio.hpp>"), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/raft/transport/a.cc", "<asio/ip/tcp.hpp>"), IsEmpty());
  EXPECT_THAT(Floors("coordinator/raft/node/a.cc", "<spdlog/spdlog.h>"), SizeIs(1));
  EXPECT_THAT(Floors("coordinator/base/a.h", "\"broker/model/ids.h\""), SizeIs(1));
}

std::vector<Finding> Bans(const std::string& path, const std::string& line) { return CheckBans({path, line + "\n"}); }

TEST(Bans, FindTheWorldOutsideTheAdapters) {
  for (const char* line : {
           "auto t = std::chrono::steady_clock::now();",
           "auto t = absl::Now();",
           "time_t t = time(nullptr);",
           "time_t t = std::time(0);",
           "clock_gettime(CLOCK_MONOTONIC, &ts);",
           "std::random_device device;",
           "int x = rand();",
           "std::this_thread::sleep_for(d);",
           "usleep(10);",
           "std::thread worker([] {});",
           "std::mutex mutex_;",
           "absl::Mutex mutex_;",
           "const char* home = std::getenv(\"HOME\");",
           "std::ofstream out(path);",
           "FILE* f = fopen(path, mode);",
           "int fd = ::open(path, O_RDONLY);",
           "int fd = open(path, O_RDONLY);",
           "if (fdatasync(fd) != 0) return;",
           "throw std::runtime_error(what);",
           "int s = socket(AF_INET, SOCK_STREAM, 0);",
       }) {
    EXPECT_THAT(Bans("coordinator/raft/node/node.cc", line), SizeIs(1)) << line;
  }
}

TEST(Bans, LetPassWhatOnlyLooksLikeIt) {
  for (const char* line : {
           "// reads steady_clock, sleeps, throws",
           "SLOG_INFO(\"no sleep(), no std::mutex\");",
           "absl::Duration now = clock_->Monotonic();",
           "file->open(path);",
           "uint64_t Runtime(int operand);",
           "int64_t lifetime(nullptr_t);",
           "session.time(0);",
           "random_.Next();",
           "bool operand(int x);",
           "transport_->Send(peer, message);",
       }) {
    EXPECT_THAT(Bans("coordinator/raft/node/node.cc", line), IsEmpty()) << line;
  }
}

TEST(Bans, AdaptersMeetTheWorld) {
  EXPECT_THAT(Bans("coordinator/runtime/files/posix_file.cc", "int fd = ::open(path, O_RDONLY);"), IsEmpty());
  EXPECT_THAT(Bans("coordinator/base/system_clock.cc", "return std::chrono::steady_clock::now();"), IsEmpty());
  EXPECT_THAT(Bans("coordinator/raft/storage/log_repair.cc", "int fd = ::open(path, O_RDONLY);"), SizeIs(1));
  EXPECT_THAT(Bans("coordinator/base/bytes.cc", "return std::chrono::steady_clock::now();"), SizeIs(1));
  EXPECT_THAT(Bans("broker/peers/peer.cc", "return std::chrono::steady_clock::now();"), IsEmpty());
  EXPECT_THAT(Bans("broker/group/group.cc", "return std::chrono::steady_clock::now();"), SizeIs(1));
}

TEST(Bans, NoStandardHashTablesWhereOrderMayShow) {
  EXPECT_THAT(Bans("coordinator/state/tree/a.h", "std::unordered_map<int, int> x_;"), SizeIs(1));
  EXPECT_THAT(Bans("coordinator/raft/transport/a.h", "std::unordered_map<int, int> x_;"), IsEmpty());
}

TEST(HashOrder, ALoopOverAHashTableMustSayWhyItsOrderDoesNotShow) {
  const std::string header =
      "absl::flat_hash_map<Key, absl::flat_hash_set<int>> watches_;\nabsl::btree_map<int, int> ordered_;\n";
  EXPECT_THAT(CheckHashOrder({"coordinator/state/watches/a.cc", "for (const auto& [k, v] : watches_) {"}, header),
              SizeIs(1));
  EXPECT_THAT(CheckHashOrder({"coordinator/state/watches/a.cc", "for (const auto& [k, v] : table.watches_) {"}, header),
              SizeIs(1));
  EXPECT_THAT(CheckHashOrder({"coordinator/state/watches/a.cc", "for (const auto& [k, v] : ordered_) {"}, header),
              IsEmpty());
  EXPECT_THAT(
      CheckHashOrder({"coordinator/state/watches/a.cc", "// order-free: a sum\nfor (const auto& [k, v] : watches_) {"},
                     header),
      IsEmpty());
  EXPECT_THAT(CheckHashOrder({"coordinator/raft/transport/a.cc", "for (const auto& [k, v] : watches_) {"}, header),
              IsEmpty());
}

TEST(Text, FindsLongFilesLongLinesAndPromises) {
  std::string text = "#pragma once\n";
  for (int i = 0; i < 500; ++i) text += "\n";
  EXPECT_THAT(CheckText({"coordinator/state/tree/a.h", text}), SizeIs(1));
  EXPECT_THAT(CheckText({"coordinator/state/tree/a.h", "int x;\n"}), SizeIs(1)) << "no #pragma once";
  EXPECT_THAT(CheckText({"coordinator/state/tree/a.cc", std::string(121, 'x') + "\n"}), SizeIs(1));
  EXPECT_THAT(CheckText({"coordinator/state/tree/a.cc", std::string(120, 'x') + "\n"}), IsEmpty());
  EXPECT_THAT(CheckText({"coordinator/state/tree/a.cc", std::string("// TO") + "DO: later\n"}), SizeIs(1));
  EXPECT_THAT(CheckText({"docs/a.md", std::string("FIX") + "ME\n"}), SizeIs(1));
}

TEST(Text, AWideCharacterIsOneColumn) {
  std::string line;
  for (int i = 0; i < 120; ++i) line += "\xC3\xA4";
  EXPECT_THAT(CheckText({"coordinator/state/tree/a.cc", line + "\n"}), IsEmpty());
}

TEST(OwnHeader, MustComeFirst) {
  const std::set<std::string> paths = {"coordinator/state/tree/a.h", "coordinator/state/tree/a.cc"};
  EXPECT_THAT(CheckOwnHeaderFirst(
                  {"coordinator/state/tree/a.cc", "#include \"coordinator/state/tree/a.h\"\n#include <map>\n"}, paths),
              IsEmpty());
  EXPECT_THAT(CheckOwnHeaderFirst(
                  {"coordinator/state/tree/a.cc", "#include <map>\n#include \"coordinator/state/tree/a.h\"\n"}, paths),
              SizeIs(1));
  EXPECT_THAT(CheckOwnHeaderFirst({"coordinator/state/tree/b.cc", "#include <map>\n"}, paths), IsEmpty());
}

TEST(Includes, AFileReachesWhatItNames) {
  const SourceFile header{"a/a.h", "#include <string>\nstd::string Name();\n"};
  EXPECT_THAT(CheckIncludes({header, {"a/a.cc", "#include \"a/a.h\"\nstd::string name; // std::vector\n"}}), IsEmpty());
  EXPECT_THAT(CheckIncludes({header, {"a/b.cc", "std::string name;\n"}}), SizeIs(1));
  EXPECT_THAT(CheckIncludes({header, {"a/c.cc", "#include \"a/a.h\"\nstd::vector<std::string> names;\n"}}), SizeIs(1));
}

TEST(Sleeps, AreForTestsOfRealProcessesOnly) {
  EXPECT_THAT(CheckSleeps({"tests/unit/coordinator/raft/node/node_test.cc", "absl::SleepFor(absl::Seconds(1));\n"}),
              SizeIs(1));
  EXPECT_THAT(CheckSleeps({"tests/chaos/chaos_test.cc", "absl::SleepFor(absl::Seconds(1));\n"}), IsEmpty());
}

TEST(Documents, MustBeReachableAndLinksAlive) {
  const std::vector<SourceFile> documents = {
      {"README.md", "[docs](docs/README.md) [web](https://example.org) [here](#part)\n"},
      {"docs/README.md", "[a](a.md#part) [gone](gone.md)\n```\n[x](not-a-link.md)\n```\n"},
      {"docs/a.md", "[up](../README.md) [folder](formats)\n"},
      {"docs/formats/b.md", "nobody links here\n"},
  };
  std::set<std::string> paths;
  for (const SourceFile& d : documents) paths.insert(d.path);
  const std::vector<Finding> findings = CheckDocuments(documents, "README.md", paths);
  ASSERT_THAT(findings, SizeIs(2)) << ToString(findings);
  EXPECT_THAT(findings[0].message, HasSubstr("docs/gone.md"));
  EXPECT_EQ(findings[1].path, "docs/formats/b.md");
}

TEST(Rules, AreStatedByTheDocumentAndCitedByTexts) {
  EXPECT_THAT(StatedRules("# Rules\n- **L1 Raft**: as in D9\n- **W3** Watches\n  **S1** is no item\n- **R1**\n"),
              ElementsAre("L1", "W3"));
  EXPECT_THAT(CitedRules("// L1, D13: shown\n// XL2 L222\nTEST(Controller, B3Holds)\n"), ElementsAre("D13", "L1"));
}

TEST(Mutants, ApplyToTheSourcesAsTheyAre) {
  const std::vector<SourceFile> sources = {{"a/a.cc", "one();\ntwo();\nif (x) two();\n"}};
  const auto check = [&](const std::string& places) {
    return CheckMutants({"mutants.txt", "# bugs\n\nmutant m\nbreaks L1\n" + places}, sources);
  };
  EXPECT_THAT(check("file a/a.cc\n-one();\n-two();\n+two();\nand\n-if (x) two();\n"), IsEmpty());
  EXPECT_THAT(check("file a/a.cc\n-three();\n"), SizeIs(1)) << "is not there";
  EXPECT_THAT(check("file a/a.cc\n-two();\n"), SizeIs(1)) << "is there twice";
  EXPECT_THAT(check("file a/a.cc\n-one();\nand\n-one();\n"), SizeIs(1)) << "was replaced before";
  EXPECT_THAT(check("file a/a.cc\n+one();\n"), SizeIs(1)) << "replaces nothing";
  EXPECT_THAT(check("file a/b.cc\n-one();\n"), SizeIs(1)) << "of no file";
  EXPECT_THAT(check("file a/a.cc\n-one();\none();\n"), SizeIs(1)) << "is no line of the grammar";
  EXPECT_THAT(CheckMutants({"mutants.txt", "mutant m\nfile a/a.cc\n-one();\n"}, sources), SizeIs(1)) << "no rule";
}

TEST(Reading, BlanksCommentsAndLiteralsButKeepsLines) {
  EXPECT_EQ(BlankCommentsAndLiterals("a; // b\nc /* d\n e */ f"), "a;     \nc     \n      f");
  EXPECT_EQ(BlankCommentsAndLiterals("x = \"a\\\"b\"; y"), "x = \"    \"; y");
  EXPECT_EQ(BlankCommentsAndLiterals("n = 1'000'000; c = 'x';"), "n = 1'000'000; c = ' ';");
  EXPECT_EQ(BlankCommentsAndLiterals("R\"(// \"no\")\" z"), "R\"         \" z");
}

}  // namespace
}  // namespace synod::lint
