// The depth of new znodes, and writes that need a higher state-machine version.
#include "coordinator/server/service/writes.h"
#include "tests/unit/coordinator/server/service/fakes.h"

namespace synod::service::testing {
namespace {

class WriteLimits : public ::testing::Test {
 protected:
  WriteLimits() {
    w.Lead();
    door = &w.Connect();
  }
  static std::string PathOfDepth(size_t depth) {
    std::string path;
    for (size_t i = 0; i < depth; ++i) path += "/d";
    return path;
  }
  // As an older server would have logged it.
  void MakeChain(size_t depth) {
    for (size_t i = 1; i <= depth; ++i) w.ApplyOther(Create(PathOfDepth(i)));
  }
  Reply Do(Operation operation) {
    w.Submit(*door, {Write(++number, std::move(operation))});
    w.ApplyAll();
    return door->replies.back();
  }

  const ErrorCode too_large = ToErrorCode(tree::Error::kTooLarge);
  World w;
  FakeDoor* door = nullptr;
  uint64_t number = 0;
};

TEST_F(WriteLimits, ANewZnodeHasAtMost1024Levels) {
  MakeChain(1023);
  EXPECT_EQ(Do(Create(PathOfDepth(1024))).error, ErrorCode::kOk);
  const CreateOp deep = Create(PathOfDepth(1025));
  for (const Operation& write : {Operation(deep), Operation(MultiOp{{Create("/other"), deep}}),
                                 Operation(TxnOp{{}, {deep}, {}}), Operation(TxnOp{{Compare{"/none"}}, {}, {deep}})}) {
    const Reply reply = Do(write);
    EXPECT_EQ(reply.error, too_large);
    EXPECT_THAT(reply.message, ::testing::HasSubstr("more than 1024 levels"));
    Reply unary;
    CallRequest call;
    call.request.operation = write;
    w.service.Call(std::move(call), [&](Reply answer) { unary = std::move(answer); });
    EXPECT_EQ(unary.error, too_large);
    EXPECT_EQ(unary.message, reply.message);
  }
  EXPECT_FALSE(w.machine.tree().Has(deep.path) || w.machine.tree().Has("/other"));
}

TEST_F(WriteLimits, DeeperZnodesThatExistStayUsable) {
  MakeChain(1030);
  const std::string path = PathOfDepth(1030);
  EXPECT_EQ(Do(Set(path, "set")).error, ErrorCode::kOk);
  CreateOp create = Create(path, "created or set");
  EXPECT_EQ(Do(create).error, ToErrorCode(tree::Error::kNodeExists));
  create.on_existing = OnExisting::kSet;
  EXPECT_EQ(Do(create).error, ErrorCode::kOk);
  create = Create(path);
  create.mode = CreateMode::kPersistentSequential;
  EXPECT_EQ(Do(create).error, too_large);
  w.Submit(*door, {Read(100, GetData{path})});
  EXPECT_EQ(door->replies.back().data, "created or set");
  EXPECT_EQ(Do(Delete(path)).error, ErrorCode::kOk);
  EXPECT_EQ(Do(Create(path)).error, too_large);
}

// L6
TEST_F(WriteLimits, OnlyALargeMultiAsksForVersion2AndItsRefusalSaysWhy) {
  const MultiOp large{std::vector<TreeOp>(5001, CheckOp{"/"})};
  w.Submit(*door, {Write(1, large), Write(2, Create("no path")), Write(3, Create("/a"))});
  std::vector<uint32_t> versions;
  for (const statemachine::Command& command : w.node.Submitted()) versions.push_back(command.version);
  EXPECT_EQ(versions, (std::vector<uint32_t>{2, 1, 1}));
  w.node.submitted[0] = w.machine.AdmitCommand(w.node.submitted[0], interfaces::Shortage::kVersion);
  w.ApplyAll();
  ASSERT_EQ(door->replies.size(), 3u);
  EXPECT_EQ(door->replies[0].error, too_large);
  EXPECT_THAT(door->replies[0].message, ::testing::HasSubstr("every server is upgraded"));
}

// L6
TEST_F(WriteLimits, KeepersWritesAskForVersion6ExceptCreateIfNotExists) {
  CreateOp if_not_exists = Create("/a");
  if_not_exists.on_existing = OnExisting::kKeep;
  w.Submit(*door, {Write(1, EnableKeeperWrites{}), Write(2, MultiOp{{if_not_exists, TryRemoveOp{"/b"}}}),
                   Write(3, CheckStatOp{"/"}), Write(4, CheckNotExistsOp{"/b"}), Write(5, RemoveRecursiveOp{"/b", 1}),
                   Write(6, if_not_exists)});
  std::vector<uint32_t> versions;
  for (const statemachine::Command& command : w.node.Submitted()) versions.push_back(command.version);
  EXPECT_EQ(versions, (std::vector<uint32_t>{6, 6, 6, 6, 6, 1}));
  w.node.submitted[0] = w.machine.AdmitCommand(w.node.submitted[0], interfaces::Shortage::kVersion);
  w.ApplyAll();
  ASSERT_EQ(door->replies.size(), 6u);
  EXPECT_EQ(door->replies[0].error, too_large);
  EXPECT_THAT(door->replies[0].message, ::testing::HasSubstr("need state-machine version 6"));
}

// S2
TEST_F(WriteLimits, TheReplyToALargeMultiIsRepeatedWhole) {
  const MultiOp large{std::vector<TreeOp>(6000, Set("/", "x"))};
  EXPECT_EQ(Do(large).results.size(), 6000u);
  w.Submit(*door, {Write(1, large)});
  EXPECT_TRUE(door->replies.back().repeated);
  EXPECT_EQ(door->replies.back().results.at(5999).stat.version, 6000);
}

TEST_F(WriteLimits, WhatNoVersionAdmitsIsRefusedBeforeTheLog) {
  const auto refusal = [](size_t count, const TreeOp& op) {
    return RefusalOf(MultiOp{std::vector<TreeOp>(count, op)}, 96'000);
  };
  EXPECT_EQ(refusal(6000, CheckOp{"/"}), std::nullopt);
  EXPECT_EQ(refusal(6001, CheckOp{"/"}), tree::Error::kTooLarge);
  EXPECT_EQ(refusal(5001, SetAclOp{"/", std::nullopt}), tree::Error::kTooLarge);
}

}  // namespace
}  // namespace synod::service::testing
