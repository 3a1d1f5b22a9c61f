// Which writes the leader logs while memory or disk space is short.
#include "coordinator/state/statemachine/admission.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/unit/coordinator/state/statemachine/harness.h"

namespace synod::statemachine {
namespace {

using interfaces::Shortage;

class AdmissionTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const MultiOp prepare{{CreateOp{"/long", "1234"}, CreateOp{"/tiny", "1"}, CreateOp{"/d", "", {}, KnownAcl()},
                           CreateOp{"/d/a", "12"}, CreateOp{"/d/b", "12"}}};
    ASSERT_EQ(h_.Unary(prepare).error, tree::Error::kOk);
  }

  static access::Acl KnownAcl() {
    return {{access::kAllPermissions, "world", "anyone"}, {access::kRead, "ip", "10.0.0.1"}};
  }
  static access::Acl NewAcl() {
    return {{access::kAllPermissions, "world", "anyone"}, {access::kRead, "ip", "10.0.0.2"}};
  }
  static CreateOp Put(std::string path, std::string data, OnExisting on_existing = OnExisting::kSet) {
    return {.path = std::move(path), .data = std::move(data), .on_existing = on_existing};
  }

  // Queues the command or its refusal, as the leader does.
  bool Queue(Operation operation, SessionId session = SessionId(0), Shortage shortage = Shortage::kMemory) {
    const std::string bytes = EncodeCommand(
        {.session = session, .generation = OwnerGeneration(1), .operation = std::move(operation), .version = 6});
    return queue_.emplace_back(h_.machine.AdmitCommand(bytes, shortage)) == bytes;
  }
  void ApplyQueue() { ASSERT_TRUE(h_.TryApplyBytes(std::exchange(queue_, {})).ok()); }
  // Leaves the state as it is.
  bool Admits(Operation operation, Shortage shortage = Shortage::kMemory) {
    const bool admitted = Queue(std::move(operation), SessionId(0), shortage);
    h_.machine.Skip(h_.machine.applied_index() + 1, h_.machine.applied_term() + 1);  // a new leader
    queue_.clear();
    return admitted;
  }
  int64_t Size() const {
    int64_t size = 0;
    h_.machine.tree().ForEachZnode([&size](const tree::ZnodeView& znode) {
      const size_t name_bytes = znode.path.size() - znode.path.rfind('/');
      size += kZnodeOverheadBytes + static_cast<int64_t>(name_bytes + znode.data.value_or("").size());
    });
    return size;
  }

  Harness h_;
  std::vector<std::string> queue_;
};

TEST_F(AdmissionTest, WritesThatShortenDataAreAdmittedInEitherShortage) {  // L11, T11
  for (const Shortage shortage : {Shortage::kMemory, Shortage::kDisk}) {
    EXPECT_TRUE(Admits(SetDataOp{"/long", "123"}, shortage));
    EXPECT_TRUE(Admits(MultiOp{{CheckOp{"/tiny"}, SetDataOp{"/long", "123"}}}, shortage));
    EXPECT_TRUE(Admits(MultiOp{{DeleteOp{"/long"}, Put("/tiny", "123")}}, shortage));
    EXPECT_TRUE(Admits(MultiOp{{DeleteOp{"/long"}, Put("/new", "")}}, shortage));
    EXPECT_FALSE(Admits(MultiOp{{SetDataOp{"/long", "123"}, Put("/tiny", "123")}}, shortage));
    EXPECT_FALSE(Admits(MultiOp{{SetDataOp{"/long", ""}, SetDataOp{"/long", "12345"}}}, shortage));
  }
}

TEST_F(AdmissionTest, WritesThatAddNothingAreAdmittedAtTheMemoryLimitButNotOnAFullDisk) {  // L11
  const std::vector<Operation> writes = {
      SetDataOp{"/long", "abcd"},
      Put("/long", "abcd"),
      Put("/tiny", "ignored", OnExisting::kKeep),
      SetAclOp{"/long", KnownAcl()},
      MultiOp{{CheckOp{"/tiny"}, SetDataOp{"/long", "abcd"}}},
      MultiOp{{SetDataOp{"/long", "1"}, SetDataOp{"/tiny", "1234"}}},
      MultiOp{{DeleteOp{"/long"}, CreateOp{"/wide", "abcd", {}, KnownAcl()}}},
      MultiOp{{CreateOp{"/wide", "abcd"}, DeleteOp{"/long", -1, /*missing_ok=*/true}}},
      MultiOp{{CreateOp{"/new", "abcd"}, DeleteOp{"/new"}}},
      MultiOp{{DeleteTreeOp{"/d"}, CreateOp{"/e"}, CreateOp{"/e/a", "12"}, CreateOp{"/e/b", "12"}}},
      MultiOp{{RemoveRecursiveOp{"/d", 9}, CreateOp{"/d"}, CreateOp{"/d/a", "12"}, CreateOp{"/d/b", "12"}}},
      TxnOp{{Compare{"/long"}}, {SetDataOp{"/long", "abcd"}}, {CreateOp{"/long", "abcd"}}},
      CreateOp{"/long", "its client is told NodeExists"},
      SetDataOp{"/missing", "its client is told NoNode"}};
  for (size_t i = 0; i < writes.size(); ++i) {
    EXPECT_TRUE(Admits(writes[i])) << i;
    EXPECT_FALSE(Admits(writes[i], Shortage::kDisk)) << i;
  }
}

TEST_F(AdmissionTest, WritesThatMayAddDataAreRefused) {  // L11
  const std::vector<Operation> writes = {
      SetDataOp{"/long", "abcde"},
      Put("/new", "", OnExisting::kKeep),
      SetAclOp{"/long", NewAcl()},
      MultiOp{{DeleteOp{"/long"}, CreateOp{"/wider", "abcd"}}},
      MultiOp{{DeleteOp{"/long"}, CreateOp{"/wide", "abcd", {}, NewAcl()}}},
      MultiOp{{DeleteOp{"/missing", -1, /*missing_ok=*/true}, CreateOp{"/new"}}},
      MultiOp{{TryRemoveOp{"/long", 7}, CreateOp{"/new"}}},
      MultiOp{{DeleteTreeOp{"/d", -1, 1, /*partial=*/true}, CreateOp{"/e"}, CreateOp{"/f"}}},
      TxnOp{{Compare{"/long"}}, {DeleteOp{"/long"}}, {CreateOp{"/new"}}}};
  for (size_t i = 0; i < writes.size(); ++i) EXPECT_FALSE(Admits(writes[i])) << i;
}

TEST_F(AdmissionTest, PipelinedWritesSpendFreedBytesOnce) {  // L11
  const MultiOp replace{{DeleteOp{"/long", -1, /*missing_ok=*/true}, CreateOp{"/long", "abcd"}}};
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Queue(replace) && Queue(SetDataOp{"/long", "efgh"}));
  EXPECT_TRUE(Queue(MultiOp{{SetDataOp{"/long", "1"}, SetDataOp{"/tiny", "1234"}}}));
  EXPECT_FALSE(Queue(MultiOp{{SetDataOp{"/long", "1"}, SetDataOp{"/d/a", "12345"}}}));
  EXPECT_FALSE(Queue(SetDataOp{"/long", "abcd"}));
  ApplyQueue();
  EXPECT_TRUE(Queue(SetDataOp{"/tiny", "abcd"}));

  const SessionId owner = h_.NewSession();
  h_.Numbered(owner, 1, CreateOp{"/e", "", CreateMode::kEphemeral});
  EXPECT_TRUE(Queue(Put("/e", "ignored", OnExisting::kKeep)));
  EXPECT_TRUE(Queue(CloseSessionOp{}, owner));
  EXPECT_FALSE(Queue(Put("/e", "no longer ignored", OnExisting::kKeep)));
}

TEST_F(AdmissionTest, NoAdmittedWriteAddsDataWhateverIsQueuedAheadOfIt) {  // L11
  std::mt19937 random(1);
  const std::vector<std::string> paths = {"/a", "/b", "/a/a", "/a/b", "/b/a", "/b/0000000001", "/b/0000000002"};
  const auto any_op = [&]() -> TreeOp {
    const std::string& path = paths[random() % paths.size()];
    const std::string data(random() % 4 * 60, 'x');
    const int32_t version = random() % 4 == 0 ? 0 : -1;
    const std::vector<TreeOp> ops = {SetDataOp{path, data, version},
                                     SetDataOp{path, data},
                                     Put(path, data, static_cast<OnExisting>(random() % 3)),
                                     Put(path, data),
                                     CreateOp{"/b/", data, CreateMode::kPersistentSequential},
                                     DeleteOp{path, version, random() % 2 == 0},
                                     DeleteTreeOp{path, version, 2, random() % 2 == 0},
                                     TryRemoveOp{path, version},
                                     RemoveRecursiveOp{path, 3}};
    return ops[random() % ops.size()];
  };
  int done = 0;
  for (int round = 0; round < 3000 && !HasFailure(); ++round) {
    for (const char* root : {"/a", "/b"}) h_.Unary(DeleteTreeOp{root});
    for (const std::string& path : paths) {
      if (random() % 5 != 0) h_.Unary(CreateOp{path, std::string(random() % 4 * 60, 'x')});
    }
    for (int i = 0; i < 6; ++i) {
      const MultiOp multi{{any_op(), any_op(), any_op()}};
      Queue(random() % 2 == 0 ? multi : MultiOp{{any_op()}});
    }
    for (const std::string& command : std::exchange(queue_, {})) {
      const int64_t before = Size();
      ASSERT_TRUE(h_.TryApplyBytes({command}).ok());
      EXPECT_LE(Size(), before) << "round " << round;
      done += h_.seen.outcomes.back().error == tree::Error::kOk && PeekGrowth(command) == CommandGrowth::kGrows;
    }
  }
  EXPECT_GT(done, 1000);
}

TEST_F(AdmissionTest, AReserveServesTheSmallWritesOfBrokersUntilItIsUsedUp) {  // L11
  for (const char* path : {"/brokers", "/brokers/ids"}) h_.Unary(CreateOp{path});
  const SessionId broker = h_.NewSession();
  const SessionId zookeeper_client = h_.Unary(CreateSessionOp{4000, 0, kPassword, 2, /*native=*/false}).grant.session;
  const auto ephemeral = [](std::string path, size_t bytes) {
    return CreateOp{std::move(path), std::string(bytes, 'x'), CreateMode::kEphemeral};
  };
  EXPECT_TRUE(Queue(MultiOp{{ephemeral("/controller", 100), SetDataOp{"/tiny", "10"}}}, broker));
  EXPECT_FALSE(Queue(SetDataOp{"/long", "12345"}, zookeeper_client));
  EXPECT_FALSE(Queue(SetDataOp{"/long", "12345"}, broker, Shortage::kDisk));
  EXPECT_FALSE(Queue(SetDataOp{"/long", std::string(1000, 'x')}, broker));
  EXPECT_FALSE(Queue(CreateOp{"/new"}, broker));
  EXPECT_FALSE(Queue(ephemeral("/large", 3000), broker));
  for (const char* path : {"/synod", "/synod/reports"}) h_.Unary(CreateOp{path});
  const auto report = [](int topic) {
    return CreateOp{absl::StrCat("/synod/reports/", topic), std::string(3000, 'x')};
  };
  EXPECT_FALSE(Queue(report(0), zookeeper_client));
  ApplyQueue();

  const int64_t before = Size();
  int reports = 0;
  while (reports < 10'000 && Queue(report(reports), broker)) ++reports;
  ApplyQueue();
  EXPECT_NEAR(Size() - before, Admission::kReserveBytesMin * 4 / 6.0, 4000);
  // The reserve counts whole paths, and Size only names.
  const auto used = [&] { return Size() - before + reports * std::ssize(std::string_view("/synod/reports")); };
  int pipelined = 0;
  while (pipelined < 10'000 &&
         Queue(ephemeral(absl::StrCat("/controller", pipelined), 1000), h_.NewSession(pipelined + 3)))
    ++pipelined;
  ApplyQueue();
  EXPECT_NEAR(used(), Admission::kReserveBytesMin * 5 / 6.0, 2000);
  for (size_t bytes = 1200; bytes < 5000; bytes += 200) {
    for (int i = 0; i < pipelined; ++i)
      Queue(SetDataOp{absl::StrCat("/controller", i), std::string(bytes, 'x')}, broker);
    ApplyQueue();
  }
  EXPECT_NEAR(used(), Admission::kReserveBytesMin, 2000);
  EXPECT_TRUE(Queue(SetDataOp{"/long", "abcd"}, broker));
}

TEST_F(AdmissionTest, OtherGrpcClientsLeaveTheReserveToLocksAndBrokers) {  // L11
  uint64_t connection = 1;
  const auto new_session = [&](const std::string& address) {
    return h_.Unary(CreateSessionOp{4000, 0, kPassword, ++connection, /*native=*/true, {{"ip", address}}})
        .grant.session;
  };
  const auto ephemeral = [&](const std::string& prefix, size_t bytes) {
    return CreateOp{absl::StrCat(prefix, connection), std::string(bytes, 'x'), CreateMode::kEphemeral};
  };
  for (const char* path : {"/kafka", "/kafka/brokers", "/kafka/brokers/ids", "/d/config", "/d/config/a"})
    h_.Unary(CreateOp{path});
  const SessionId writer = new_session("10.0.0.9");
  for (std::string data(200, 'x'); Queue(SetDataOp{"/d/config/a", data}, writer); data.append(200, 'x')) ApplyQueue();
  ApplyQueue();
  for (int host = 0; host < 10; ++host) {
    for (const size_t bytes : {1800, 0}) {
      while (Queue(ephemeral("/d/config/e", bytes), new_session(absl::StrCat("10.0.1.", host)))) ApplyQueue();
      ApplyQueue();
    }
  }
  EXPECT_LT(Size(), Admission::kReserveBytesMin / 3);
  EXPECT_TRUE(Queue(ephemeral("/lock", 100), new_session("10.0.0.2")));
  EXPECT_TRUE(Queue(ephemeral("/kafka/controller", 100), new_session("10.0.1.0")));
}

TEST_F(AdmissionTest, ManyLocksOfSomeSessionsLeaveRoomForTheFirstOfAnotherAndForQuotas) {  // L11
  for (const char* path : {"/brokers", "/brokers/ids"}) h_.Unary(CreateOp{path});
  auto new_session = [this, connection = uint64_t{1}]() mutable {
    ++connection;
    const access::IdentitySet address = {{"ip", "10.0.1." + std::to_string(connection)}};
    return h_.Unary(CreateSessionOp{4000, 0, kPassword, connection, /*native=*/false, address}).grant.session;
  };
  const CreateOp lock{"/d/lock-", std::string(1000, 'x'), CreateMode::kEphemeralSequential};
  const auto take_locks = [&] {
    const SessionId session = new_session();
    int taken = 0;
    while (Queue(lock, session)) ++taken;
    ApplyQueue();
    return taken;
  };
  EXPECT_EQ(take_locks(), 64);
  int taken = 0;
  while ((taken = take_locks()) > 4) {
  }
  EXPECT_EQ(taken, 4);
  while (take_locks() > 0) {
  }
  EXPECT_TRUE(Queue(CreateOp{"/zookeeper/quota/d"}));
  ApplyQueue();
  EXPECT_TRUE(Queue(CreateOp{"/controller", "1", CreateMode::kEphemeral}, h_.NewSession()));
}

TEST_F(AdmissionTest, TheSessionsOfOneAddressLeaveLocksToOthers) {  // L11, L14
  auto new_session = [this, connection = uint64_t{1}](const char* address) mutable {
    return h_.Unary(CreateSessionOp{4000, 0, kPassword, ++connection, /*native=*/false, {{"ip", address}}})
        .grant.session;
  };
  const auto take_lock = [&](SessionId session, size_t bytes) {
    const bool taken = Queue(CreateOp{"/d/lock-", std::string(bytes, 'x'), CreateMode::kEphemeralSequential}, session);
    ApplyQueue();
    return taken;
  };
  std::vector<SessionId> greedy;
  for (const size_t bytes : {1800, 0}) {
    while (take_lock(greedy.emplace_back(new_session("10.0.0.9")), bytes)) {
      while (take_lock(greedy.back(), bytes)) {
      }
    }
  }
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(take_lock(new_session("10.0.0.2"), 20)) << i;
  EXPECT_FALSE(take_lock(greedy.back(), 0));
  const CreateOp parent{"/d/parent", "", CreateMode::kContainer};
  EXPECT_FALSE(Queue(parent, greedy.back()));
  EXPECT_TRUE(Queue(parent, new_session("10.0.0.3")));
  for (const SessionId session : greedy) Queue(CloseSessionOp{}, session);
  ApplyQueue();
  EXPECT_TRUE(take_lock(new_session("10.0.0.9"), 1800));
}

}  // namespace
}  // namespace synod::statemachine
